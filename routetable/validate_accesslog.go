package routetable

import (
	"slices"
	"strings"
)

// maxLoggedHeaders bounds the length of a line of the access log.
const maxLoggedHeaders = 16

func (v *validator) accessLog(a *AccessLog) {
	const at = "access_log.request_headers"
	if a == nil {
		return
	}
	if len(a.RequestHeaders) > maxLoggedHeaders {
		v.errorf(at, "expected at most %d headers, got %d", maxLoggedHeaders, len(a.RequestHeaders))
		return
	}
	seen := map[string]bool{}
	for field, name := range v.Each(at, a.RequestHeaders) {
		v.HeaderName(field, name)
		switch {
		case slices.Contains([]string{"authorization", "proxy-authorization", "cookie"}, plainHeaderName(name)):
			v.errorf(field, "the header %s carries credentials, so it cannot be logged", name)
		case seen[strings.ToLower(name)]:
			v.errorf(field, "duplicate header %s", name)
		}
		seen[strings.ToLower(name)] = true
	}
}
