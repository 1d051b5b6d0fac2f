package translate

import (
	"slices"

	filter "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	kind "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/grpc/codes"

	"github.com/meshgw/meshgw/routetable"
)

// Refusal says why clients cannot follow a route. The route's calls fail with Code, and never fall through to a wider route.
type Refusal struct {
	Route  string
	Code   codes.Code
	Reason string
}

// refusal returns why the calls that match a candidate cannot follow its rule, or nil if they can.
func (m *Mesh) refusal(c *candidate) *Refusal {
	r := c.rule
	because := func(code codes.Code, reason string) *Refusal { return &Refusal{r.Name, code, reason} }
	switch {
	case c.isArea:
		return because(codes.PermissionDenied, "only nodes serve the areas of teams")
	case r.Broken != "":
		return because(codes.Unavailable, r.Broken)
	case len(r.Auth) > 0:
		return because(codes.PermissionDenied, "it has auth")
	case len(r.Tenants)+len(r.Plans) > 0:
		return because(codes.PermissionDenied, "it is for certain tenants")
	case len(r.Allow)+len(r.Deny) > 0, c.match.ClientIP != nil:
		return because(codes.PermissionDenied, "it is for certain client addresses")
	case slices.ContainsFunc(r.Limits, func(l *routetable.CompiledLimit) bool { return !l.Shadow }):
		return because(codes.PermissionDenied, "it has limits")
	case slices.ContainsFunc(c.match.Headers, isHidden):
		return because(
			codes.PermissionDenied,
			"the token of the node hides the value of a header that it asks for: use one with the role write",
		)
	case len(c.match.Exclude) > 0:
		return because(codes.Unimplemented, "it excludes paths")
	case r.Respond != nil:
		return because(codeOf(r.Respond.Status), "it responds itself")
	case len(r.Targets) == 0:
		return because(codes.Unimplemented, "it has no upstream")
	case len(r.Answers) > 0:
		return because(codes.Unimplemented, "it responds to a share of its calls itself")
	case r.RewritesPath():
		return because(codes.Unimplemented, "it rewrites paths")
	case r.RequestHeaders != nil:
		return because(codes.Unimplemented, "it changes request headers")
	}
	// A key that has no case above may protect the upstream, unless its row says otherwise.
	if keys := r.Spec.KeysWithout(routetable.GRPCApplies | routetable.GRPCIgnores); len(keys) > 0 {
		return because(codes.Unimplemented, "it has "+keys[0])
	}
	for _, t := range r.Targets {
		if t.Rule != nil && t.Rule.RequestHeaders != nil {
			return because(codes.Unimplemented, "it changes request headers")
		}
		if t.Upstream.Spec.Credentials != nil {
			return because(codes.Unimplemented, "its upstream has credentials")
		}
		if m.Upstreams[t.Upstream.Name] == nil {
			return because(codes.PermissionDenied, "--upstreams does not name "+t.Upstream.Name)
		}
	}
	return nil
}

// codeOf maps an HTTP status to a gRPC status, as the gRPC specification does.
func codeOf(status int) codes.Code {
	switch status {
	case 400:
		return codes.Internal
	case 401:
		return codes.Unauthenticated
	case 403:
		return codes.PermissionDenied
	case 404:
		return codes.Unimplemented
	case 429, 502, 503, 504:
		return codes.Unavailable
	}
	return codes.Unknown
}

// abort returns a fault filter that fails all calls with a status. No other way to do that works in all gRPC libraries.
func abort(code codes.Code) *filter.HTTPFault {
	return &filter.HTTPFault{Abort: &filter.FaultAbort{
		ErrorType:  &filter.FaultAbort_GrpcStatus{GrpcStatus: uint32(code)},
		Percentage: &kind.FractionalPercent{Numerator: 100, Denominator: kind.FractionalPercent_HUNDRED},
	}}
}
