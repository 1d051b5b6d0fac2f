package dataplane

import (
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// adoptCookies gives the client of x the cookies that the gateway has issued for a subrequest. A login that the
// subrequest has refreshed would otherwise be lost, because the provider may accept the old token only once.
func adoptCookies(x, sub *exchange.Exchange) {
	x.AuthClientFields = withCookies(x.AuthClientFields, sub.AuthClientFields)
	x.Result.StickyCookies = withCookies(x.Result.StickyCookies, sub.Result.StickyCookies)
}

// withCookies adds the Set-Cookie headers in from to fields. Each of them replaces the headers that set the same
// cookie, so that a login appears only once, however many subrequests have refreshed it.
func withCookies(fields, from []message.Field) []message.Field {
	for _, f := range from {
		if !message.EqualFold(f.Name, "set-cookie") {
			continue
		}
		id := cookieIDOf(f)
		fields = slices.DeleteFunc(fields, func(old message.Field) bool {
			return message.EqualFold(old.Name, "set-cookie") && cookieIDOf(old) == id
		})
		fields = append(fields, f)
	}
	return fields
}

// cookieID is what browsers tell cookies apart by (RFC 6265, section 5.3).
type cookieID struct{ name, domain, path string }

func cookieIDOf(f message.Field) cookieID {
	c, err := http.ParseSetCookie(string(f.Value))
	if err != nil {
		return cookieID{name: string(f.Value)}
	}
	return cookieID{c.Name, strings.ToLower(c.Domain), c.Path}
}
