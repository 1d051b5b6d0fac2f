package derive

import (
	"slices"
	"strings"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

// grpcRules converts the rules of a GRPCRoute to HTTPRoute rules. A method becomes a path.
func grpcRules(rules []gateway.GRPCRouteRule) (all []gateway.HTTPRouteRule) {
	for _, rule := range rules {
		r := gateway.HTTPRouteRule{Name: rule.Name, SessionPersistence: rule.SessionPersistence}
		for _, m := range rule.Matches {
			match := gateway.HTTPRouteMatch{Path: grpcPath(m.Method)}
			for _, h := range m.Headers {
				match.Headers = append(match.Headers, gateway.HTTPHeaderMatch{
					Type:  (*gateway.HeaderMatchType)(h.Type),
					Name:  gateway.HTTPHeaderName(h.Name),
					Value: h.Value,
				})
			}
			r.Matches = append(r.Matches, match)
		}
		r.Filters = httpFilters(rule.Filters)
		for _, backend := range rule.BackendRefs {
			r.BackendRefs = append(r.BackendRefs, gateway.HTTPBackendRef{
				BackendRef: backend.BackendRef,
				Filters:    httpFilters(backend.Filters),
			})
		}
		all = append(all, r)
	}
	return all
}

func httpFilters(filters []gateway.GRPCRouteFilter) (all []gateway.HTTPRouteFilter) {
	for _, f := range filters {
		all = append(all, gateway.HTTPRouteFilter{
			Type:                   gateway.HTTPRouteFilterType(f.Type),
			RequestHeaderModifier:  f.RequestHeaderModifier,
			ResponseHeaderModifier: f.ResponseHeaderModifier,
			RequestMirror:          f.RequestMirror,
			ExtensionRef:           f.ExtensionRef,
		})
	}
	return all
}

// grpcPath returns the path of a gRPC method; nil for all methods.
func grpcPath(m *gateway.GRPCMethodMatch) *gateway.HTTPPathMatch {
	if m == nil {
		return nil
	}
	path := func(kind gateway.PathMatchType, value string) *gateway.HTTPPathMatch {
		return &gateway.HTTPPathMatch{Type: &kind, Value: &value}
	}
	service := valueOr(m.Service, "")
	method := valueOr(m.Method, "")
	switch {
	case valueOr(m.Type, gateway.GRPCMethodMatchExact) == gateway.GRPCMethodMatchRegularExpression:
		pattern := func(s string) string {
			if s == "" {
				return "[^/]+"
			}
			return "(?:" + s + ")"
		}
		return path(gateway.PathMatchRegularExpression, "/"+pattern(service)+"/"+pattern(method))
	case service == "":
		return path(gateway.PathMatchRegularExpression, "/[^/]+/"+method)
	case method == "":
		return path(gateway.PathMatchPathPrefix, "/"+service)
	}
	return path(gateway.PathMatchExact, "/"+service+"/"+method)
}

// recordHTTPHosts records the hosts that an HTTPRoute has at its listeners.
func (b *builder) recordHTTPHosts(byListener map[*listener][]string) {
	for l, hosts := range byListener {
		if b.httpHosts[l] == nil {
			b.httpHosts[l] = map[string]bool{}
		}
		for _, host := range hosts {
			b.httpHosts[l][host] = true
		}
	}
}

// hasHTTPRoute reports whether an HTTPRoute at a listener serves one of the hosts, by its name or by a wildcard.
func (b *builder) hasHTTPRoute(l *listener, hosts []string) bool {
	served := b.httpHosts[l]
	return served["*"] || slices.ContainsFunc(hosts, func(host string) bool {
		for rest, found := host, true; found; {
			if served[host] {
				return true
			}
			_, rest, found = strings.Cut(rest, ".")
			host = "*." + rest
		}
		return false
	})
}

// onlyGRPC restricts the matches of a GRPCRoute to gRPC calls, so that an HTTPRoute of the same host gets the other
// requests. The added condition also takes precedence over an HTTPRoute for all paths. A match that names a service is
// specific enough, and stays open to protocols such as Connect.
func onlyGRPC(matches []routetable.Match) []routetable.Match {
	out := slices.Clone(matches)
	if len(out) == 0 {
		out = []routetable.Match{{}}
	}
	isContentType := func(h routetable.NameValue) bool { return strings.EqualFold(h.Name, "content-type") }
	for i := range out {
		if m := &out[i]; m.Path == "" && m.PathPrefix == "" && !slices.ContainsFunc(m.Headers, isContentType) {
			m.Headers = append(slices.Clone(m.Headers), routetable.NameValue{
				Name:       "content-type",
				ValueRegex: "application/grpc.*",
				IgnoreCase: true,
			})
		}
	}
	return out
}
