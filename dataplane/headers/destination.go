package headers

import (
	"bytes"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/canonical"
)

// clientFields returns the fields of the client as e can use them. WebDAV servers refuse to copy or
// move to another server, and compare Destination with their own scheme and host. So it gets those
// by which e is reached, unless the route keeps the client's scheme and host.
//
// Some servers, such as Radicale, compare the port of Destination with the X-Forwarded headers instead. If those headers
// would contradict it, port is the value that X-Forwarded-Port must have. Otherwise port is empty.
func (h *Writer) clientFields(x *exchange.Exchange, e *endpoint.Endpoint) (fields []message.Field, port string) {
	if string(x.Method) != "COPY" && string(x.Method) != "MOVE" {
		return x.Fields, ""
	}
	i := slices.IndexFunc(x.Fields, func(f message.Field) bool { return message.EqualFold(f.Name, "destination") })
	if i < 0 {
		return x.Fields, ""
	}
	to, err := canonical.ParseTarget(nil, x.Fields[i].Value)
	route := x.ClientRoute()
	keepsOrigin := route != nil && route.KeepsDestination
	switch {
	case err != nil, to.HasQuery:
		return x.Fields, ""
	case to.Scheme != "" && !namesOwnHost(x, to.Authority, to.Scheme, keepsOrigin):
		return x.Fields, ""
	case x.Route.RewritesPath() && !inMatchedPrefix(x, to.Path):
		return x.Fields, ""
	}
	var value []byte
	switch {
	case to.Scheme == "":
	case keepsOrigin:
		value = slices.Concat([]byte(to.Scheme+"://"), to.Authority)
	default:
		value = h.appendHost(append(value, e.Scheme()+"://"...), x, e)
		port = h.impliedPort(x, e, to.Scheme)
	}
	fields = slices.Clone(x.Fields)
	switch {
	case setsScriptName(x):
		fields[i].Value = append(value, to.Sent...)
	case x.Route.HasURLTemplate():
		path, _, _ := bytes.Cut(x.Route.AppendTarget(nil, h.templateOrigin(x, to.Sent)), []byte("?"))
		fields[i].Value = slices.Concat(value, []byte(e.Configured.BasePath), path)
	default:
		fields[i].Value = appendPath(x, append(value, e.Configured.BasePath...), to.Sent)
	}
	if port != "" { // a request from another gateway has that gateway's header
		fields = slices.DeleteFunc(fields, func(f message.Field) bool {
			return message.EqualFold(f.Name, "x-forwarded-port")
		})
	}
	return fields, port
}

// namesOwnHost reports whether the authority of a Destination is the host of the request. If the forwarding gateway has
// kept the client's host in Destination, it may have rewritten Host, so X-Forwarded-Host counts too.
func namesOwnHost(x *exchange.Exchange, authority []byte, scheme string, keepsOrigin bool) bool {
	if exchange.SameAuthority(authority, x.Authority, scheme) {
		return true
	}
	public, _ := x.Find(message.XForwardedHost)
	return keepsOrigin && x.Forwarded != nil && exchange.SameAuthority(authority, public, scheme)
}

// setsScriptName reports whether the route tells the server its public prefix in X-Script-Name. Such a server removes
// the prefix from Destination itself.
func setsScriptName(x *exchange.Exchange) bool {
	edit := x.Route.RequestHeaders
	isScriptName := func(f routetable.Field) bool { return strings.EqualFold(f.Name, "x-script-name") }
	return edit != nil && (slices.ContainsFunc(edit.Set, isScriptName) || slices.ContainsFunc(edit.Add, isScriptName))
}

// impliedPort returns the port of a Destination with the scheme of e, if the X-Forwarded headers imply another port.
// It returns "" if they do not, or if the route chooses another X-Forwarded-Port than the port of the request. scheme is
// the scheme that the client used.
func (h *Writer) impliedPort(x *exchange.Exchange, e *endpoint.Endpoint, scheme string) string {
	_, explicit, _ := canonical.ParseHost(nil, h.appendHost(nil, x, e))
	switch {
	case explicit != 0, x.ReplacedHeaders&live.HeaderForwardedPort != 0 && !forwardsRequestPort(x.Route.RequestHeaders):
		return ""
	case scheme == e.Scheme() && SchemeOf(x.HTTPS) == scheme && x.Proxied.Port == 0:
		return ""
	case e.Scheme() == "https":
		return "443"
	}
	return "80"
}

// forwardsRequestPort reports whether edit, which may be nil, sets X-Forwarded-Port to ${request.port}.
func forwardsRequestPort(edit *routetable.HeaderEdit) bool {
	return edit != nil && slices.ContainsFunc(edit.Set, isRequestPort)
}

// withoutRequestPort returns an edit that does not set X-Forwarded-Port to ${request.port}. It leaves edit unchanged.
func withoutRequestPort(edit *routetable.HeaderEdit) *routetable.HeaderEdit {
	if !forwardsRequestPort(edit) {
		return edit
	}
	rest := *edit
	rest.Set = slices.DeleteFunc(slices.Clone(edit.Set), isRequestPort)
	return &rest
}

func isRequestPort(f routetable.Field) bool {
	return f.Name == "x-forwarded-port" && len(f.Parts) == 1 && f.Parts[0].Variable == routetable.RequestPort
}

// inMatchedPrefix reports whether a canonical path has the prefix that the rule has matched.
func inMatchedPrefix(x *exchange.Exchange, path []byte) bool {
	if x.MatchedPrefix < 0 {
		return false
	}
	rest, found := bytes.CutPrefix(path, x.Path[:x.MatchedPrefix])
	if !found {
		return false
	}
	return x.MatchedPrefix == 0 || len(rest) == 0 || rest[0] == '/'
}
