package derive

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"
)

// addFilters adds the filters of a rule. It returns a problem if a filter is not supported.
func (b *builder) addFilters(r *route, rule *rule, out *routetable.Route) *problem {
	for i, f := range rule.Filters {
		field := fmt.Sprintf("filters[%d]", i)
		switch {
		case f.RequestHeaderModifier != nil:
			out.RequestHeaders = headers(f.RequestHeaderModifier)
		case f.ResponseHeaderModifier != nil:
			out.ResponseHeaders = headers(f.ResponseHeaderModifier)
		case f.URLRewrite != nil:
			out.Rewrite = &routetable.Rewrite{Host: string(valueOr(f.URLRewrite.Hostname, ""))}
			out.Rewrite.Path, out.Rewrite.PathPrefix = path(f.URLRewrite.Path)
		case f.RequestRedirect != nil:
			out.Redirect = redirect(f.RequestRedirect)
			out.Respond = nil
			out.Split = nil
		case f.RequestMirror != nil:
			upstream, p := b.resolve(r, f.RequestMirror.BackendRef, modeHTTP)
			if p != nil {
				// Nothing is mirrored.
				rule.unresolved = cmp.Or(rule.unresolved, p.in(field+".requestMirror.backendRef"))
				continue
			}
			rule.needs = append(rule.needs, b.backends[upstream].needs()...)
			out.Mirrors = append(out.Mirrors, routetable.Mirror{Upstream: upstream, Percent: percent(f.RequestMirror)})
		case f.CORS != nil:
			out.CORS = cors(f.CORS)
		case f.ExtensionRef != nil:
			rule.unresolved = &problem{
				string(gateway.RouteReasonInvalidKind),
				fmt.Sprintf("%s.extensionRef.kind: %s is not supported", field, f.ExtensionRef.Kind),
			}
			return unsupported(rule.unresolved.message)
		default:
			return unsupported(fmt.Sprintf("%s.type: %s is not supported", field, f.Type))
		}
	}
	return nil
}

// addBackendFilters adds the filters of a single backend. It returns a problem if a filter is not supported.
func addBackendFilters(filters []gateway.HTTPRouteFilter, to *routetable.Split) *problem {
	for i, f := range filters {
		switch {
		case f.RequestHeaderModifier != nil:
			to.RequestHeaders = headers(f.RequestHeaderModifier)
		case f.ResponseHeaderModifier != nil:
			to.ResponseHeaders = headers(f.ResponseHeaderModifier)
		default:
			return unsupported(fmt.Sprintf("filters[%d].type: %s is supported for whole rules only", i, f.Type))
		}
	}
	return nil
}

func headers(f *gateway.HTTPHeaderFilter) *routetable.HeaderOps {
	values := func(all []gateway.HTTPHeader) map[string]string {
		out := map[string]string{}
		for _, h := range all {
			out[string(h.Name)] = literal(h.Value)
		}
		return out
	}
	return &routetable.HeaderOps{Remove: f.Remove, Set: values(f.Set), Add: values(f.Add)}
}

// literal escapes what the table would read as placeholders.
func literal(value string) string {
	before, after, found := strings.Cut(value, "${")
	if !found {
		return value
	}
	if name, _, isClosed := strings.Cut(after, "}"); isClosed && routetable.IsPlaceholder(name) {
		before += "$"
	}
	return before + "${" + literal(after)
}

func path(m *gateway.HTTPPathModifier) (whole string, prefix *string) {
	if m == nil {
		return "", nil
	}
	return valueOr(m.ReplaceFullPath, ""), m.ReplacePrefixMatch
}

func redirect(f *gateway.HTTPRequestRedirectFilter) *routetable.Redirect {
	to := &routetable.Redirect{
		Status: valueOr(f.StatusCode, 302),
		Scheme: valueOr(f.Scheme, ""),
		Host:   string(valueOr(f.Hostname, "")),
		Port:   int(valueOr(f.Port, 0)),
	}
	to.Path, to.PathPrefix = path(f.Path)
	to.AllowLoop = true // the Gateway API specifies this
	return to
}

func percent(f *gateway.HTTPRequestMirrorFilter) float64 {
	if f.Fraction != nil {
		return 100 * float64(f.Fraction.Numerator) / float64(valueOr(f.Fraction.Denominator, 100))
	}
	return float64(valueOr(f.Percent, 100))
}

func cors(f *gateway.HTTPCORSFilter) *routetable.CORS {
	age := routetable.Duration(time.Duration(f.MaxAge) * time.Second)
	return &routetable.CORS{
		Origins:       texts(f.AllowOrigins),
		Methods:       texts(f.AllowMethods),
		Headers:       texts(f.AllowHeaders),
		ExposeHeaders: texts(f.ExposeHeaders),
		Credentials:   valueOr(f.AllowCredentials, false),
		MaxAge:        &age,
	}
}

func texts[T ~string](all []T) (out []string) {
	for _, t := range all {
		out = append(out, string(t))
	}
	return out
}
