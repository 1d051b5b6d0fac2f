package admit

import (
	"net/url"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// loginRedirect is the response by which a client without login gets to the login page, and from there to the URL
// that it has asked for. loginURL ends where that URL belongs. It returns nil for the login page itself: the
// redirects would never end.
func loginRedirect(x *exchange.Exchange, loginURL string, said *problem.AuthResponse) *authError {
	isPath := strings.HasPrefix(loginURL, "/") && !strings.HasPrefix(loginURL, "//")
	asked := askedURL(x, !isPath)
	if page, _, _ := strings.Cut(loginURL, "?"); string(asked) == page {
		return nil
	}
	if x.HasQuery {
		asked = append(append(asked, '?'), x.Query...)
	}
	location := loginURL + url.QueryEscape(string(asked))
	r := &problem.AuthResponse{Status: 302, Fields: message.Append(nil, "location", []byte(location))}
	for _, f := range said.Fields {
		if message.EqualFold(f.Name, "set-cookie") { // services protect the login by it
			r.Fields = append(r.Fields, f)
		}
	}
	return &authError{
		problem.Error{
			Code:         problem.Unauthenticated,
			Status:       r.Status,
			Detail:       "Login required: see the Location header.",
			AuthResponse: r,
		},
		feature.BadCredentials,
	}
}

// askedURL returns the URL that the client has asked for, without its query: the whole, or the path alone. Login
// pages refuse to lead back to a host that they don't know, even if it is their own.
func askedURL(x *exchange.Exchange, whole bool) []byte {
	var b []byte
	if whole {
		b = append([]byte(headers.SchemeOf(x.HTTPS)+"://"), x.PublicAuthority(x.Authority)...)
	}
	return appendLocalPath(b, string(x.Proxied.Prefix)+string(x.UpstreamPath))
}

// appendLocalPath appends path in a form that browsers resolve on the same host. They would read a
// host name after two slashes, and they treat a backslash as a slash.
func appendLocalPath(b []byte, path string) []byte {
	return append(append(b, '/'), strings.ReplaceAll(strings.TrimLeft(path, "/"), `\`, "%5C")...)
}
