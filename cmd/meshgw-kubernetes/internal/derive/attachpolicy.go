package derive

import (
	"errors"
	"fmt"
	"slices"

	gateway "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/policy"
)

// target is what a Policy is attached to.
type target struct {
	kind     string
	object   string              // NAMESPACE/NAME
	listener gateway.SectionName // if empty, the target is the whole object
}

// reasonAuthReplaced is the reason of the conditions about a route that has lost its Gateway's authentication.
const reasonAuthReplaced = "AuthReplaced"

// addPolicies indexes the policies by their targets. If two policies have the same target, the older policy wins there.
func (b *builder) addPolicies() {
	policies := make([]*policy.Policy, len(b.Policies))
	for i := range b.Policies {
		policies[i] = &b.Policies[i]
	}
	slices.SortFunc(policies, func(a, o *policy.Policy) int { return compareAge(a, o) })
	for _, p := range policies {
		own := &ourPolicy{
			Policy:   p,
			secrets:  map[string]string{},
			gateways: map[*ourGateway]bool{},
			open:     map[*ourGateway][]string{},
		}
		b.plan.policies = append(b.plan.policies, own)
		own.problem = b.readRoute(own)
		if own.problem == nil {
			own.problem = own.readUpstream()
		}
		for i := range p.Spec.TargetRefs {
			b.attachPolicy(own, i)
		}
	}
}

// attachPolicy attaches a policy to one of its targets.
func (b *builder) attachPolicy(p *ourPolicy, index int) {
	ref := p.Spec.TargetRefs[index]
	field := fmt.Sprintf("spec.targetRefs[%d]", index)
	at := target{string(ref.Kind), p.Namespace + "/" + string(ref.Name), valueOr(ref.SectionName, "")}
	hasName := func(l gateway.Listener) bool { return l.Name == at.listener }
	switch g := b.gateways[at.object]; {
	case at.listener == "":
	case at.kind != "Gateway":
		p.problem = invalid(field+".sectionName", errors.New("only a listener of a Gateway can be named"))
		at.listener = ""
	case g != nil && !slices.ContainsFunc(g.Spec.Listeners, hasName):
		p.misfit = &problem{
			string(gateway.PolicyReasonTargetNotFound),
			fmt.Sprintf("%s.sectionName: Gateway %s has no listener %s", field, at.object, at.listener),
		}
		p.gateways[g] = true
	}
	switch other := b.policies[at]; other {
	case nil, p:
		b.policies[at] = p
	default:
		p.misfit = &problem{
			string(gateway.PolicyReasonConflicted),
			fmt.Sprintf("%s: %s has the same target, and is older", field, other.Name),
		}
		b.conflicting[at] = append(b.conflicting[at], p)
	}
}

// policyFor returns the policy for a target, or nil. The route uses the target at the given Gateways, and its status
// reports the policies that have lost a conflict there.
func (b *builder) policyFor(at target, r *route, users ...*ourGateway) *ourPolicy {
	p := b.policies[at]
	if p == nil {
		return nil
	}
	for _, g := range users {
		p.gateways[g] = true
		for _, other := range b.conflicting[at] {
			other.gateways[g] = true
			r.warn(g, policyApplied, problem{
				string(gateway.PolicyReasonConflicted),
				fmt.Sprintf(
					"Policy %s does not apply, because Policy %s has the same target and is older",
					key(other),
					key(p),
				),
			})
		}
	}
	return p
}

// routePolicies are the policies of a route at one listener.
type routePolicies struct {
	nearest *ourPolicy // applies as a whole; nil if there is no policy
	auth    *ourPolicy // the policy whose authentication the route inherits, or nil
}

// policiesAt returns the policies of a route at a listener, and reports their problems in the route's status.
func (b *builder) policiesAt(r *route, l *listener) routePolicies {
	targets := []target{{kind: r.kind, object: key(r)}}
	if l.kind == "Gateway" { // a listener of a ListenerSet may have the same name
		targets = append(targets, target{"Gateway", key(l.gateway), l.Name})
	}
	var all []*ourPolicy // the nearest first
	for _, at := range append(targets, target{kind: "Gateway", object: key(l.gateway)}) {
		if p := b.policyFor(at, r, l.gateway); p != nil {
			all = append(all, p)
		}
	}
	if len(all) == 0 {
		return routePolicies{}
	}
	out := routePolicies{nearest: all[0]}
	if !r.isTCP() && len(out.nearest.route.Auth) == 0 && out.nearest.problem == nil {
		out.auth = inheritedAuth(r, l.gateway, all)
	}
	for _, p := range []*ourPolicy{out.nearest, out.auth} {
		if p != nil && p.problem != nil {
			r.warn(l.gateway, policyApplied, problem{
				p.problem.reason,
				fmt.Sprintf("all clients are rejected, because Policy %s is invalid: %s", key(p), p.problem.message),
			})
		}
	}
	return out
}

// inheritedAuth returns the policy whose authentication a route keeps although its nearest policy, all[0], has none. If the
// route loses an authentication instead, inheritedAuth returns nil and reports the loss.
func inheritedAuth(r *route, g *ourGateway, all []*ourPolicy) *ourPolicy {
	for _, p := range all[1:] {
		if p.Spec.InheritAuth && (p.problem != nil || len(p.route.Auth) > 0) {
			return p
		}
	}
	for _, p := range all[1:] {
		if len(p.route.Auth) == 0 {
			continue
		}
		why := fmt.Sprintf(
			"%s %s has no authentication, because Policy %s replaces Policy %s, which does not set inheritAuth",
			r.kind,
			key(r),
			key(all[0]),
			key(p),
		)
		r.warn(g, policyApplied, problem{reasonAuthReplaced, why})
		all[0].open[g] = append(all[0].open[g], why)
		p.open[g] = append(p.open[g], why)
	}
	return nil
}

// applyTo applies the policies to an HTTP route.
func (ps routePolicies) applyTo(r *routetable.Route, plan *Plan) {
	if ps.nearest != nil {
		ps.nearest.applyTo(r, plan)
	}
	switch from := ps.auth; {
	case from == nil:
	case from.problem != nil:
		*r = Failing(r)
	default:
		r.Auth = from.route.Auth
		r.Satisfy = from.route.Satisfy
		if r.Tenants == nil {
			r.Tenants = from.route.Tenants
		}
		from.addSecrets(plan)
	}
}
