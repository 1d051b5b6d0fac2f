package routetable

import (
	"slices"
	"strings"
)

// CompiledAccessLog is a compiled AccessLog.
type CompiledAccessLog struct {
	SkipSuccessful bool
	Headers        []LoggedHeader
}

// LoggedHeader is a request header that the access log shows.
type LoggedHeader struct {
	Name     string // in lower case
	IsHidden bool   // the header carries an API key, so the log shows only that it is present
}

func compileAccessLog(route *Route) *CompiledAccessLog {
	if route.AccessLog == nil {
		return nil
	}
	rule := &CompiledAccessLog{SkipSuccessful: route.AccessLog.SkipSuccessful}
	methods := compileAuth(route.Auth)
	for _, name := range lowerCased(route.AccessLog.RequestHeaders) {
		carriesKey := func(a Auth) bool {
			return a.APIKey != nil && plainHeaderName(a.APIKey.Header) == plainHeaderName(name)
		}
		isHidden := slices.ContainsFunc(methods, carriesKey)
		rule.Headers = append(rule.Headers, LoggedHeader{Name: name, IsHidden: isHidden})
	}
	return rule
}

// plainHeaderName returns the same text for all spellings of a header name that servers may confuse.
func plainHeaderName(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "-") }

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
