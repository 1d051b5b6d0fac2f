package derive

import (
	"cmp"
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
// The newer policy only adds the guards that the older policy does not set.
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
		misplaced := *p
		misplaced.problem = p.misfit
		b.misplaced[g] = append(b.misplaced[g], &misplaced)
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
					"Policy %s does not apply, because Policy %s has the same target and is older. Only the guards that the older Policy lacks are added",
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

	// The route takes each guard from the nearest policy that sets it. These are nil if there is no such policy.
	auth, tenants, allow, deny *ourPolicy
}

// all returns the policies that the route depends on. A policy may appear more than once.
func (ps routePolicies) all() []*ourPolicy {
	all := []*ourPolicy{ps.nearest, ps.auth, ps.tenants, ps.allow, ps.deny}
	return slices.DeleteFunc(all, func(p *ourPolicy) bool { return p == nil })
}

// isInvalid reports whether the route depends on an invalid policy.
func (ps routePolicies) isInvalid() bool {
	return slices.ContainsFunc(ps.all(), func(p *ourPolicy) bool { return p.problem != nil })
}

// takeGuards takes the guards of p that no nearer policy has set. An unreadable policy may have any guard.
func (ps *routePolicies) takeGuards(p *ourPolicy, isHTTP bool) {
	take := func(source **ourPolicy, isSet bool) {
		if *source == nil && (isSet || p.isUnreadable) {
			*source = p
		}
	}
	take(&ps.allow, p.route.Allow != nil)
	take(&ps.deny, p.route.Deny != nil)
	if isHTTP && ps.auth == nil { // the tenants of a farther policy belong to the authentication that was replaced
		take(&ps.tenants, p.route.Tenants != nil)
		take(&ps.auth, p.hasAuth)
	}
}

// policiesAt returns the policies of a route at a listener, and reports their problems in the route's status.
func (b *builder) policiesAt(r *route, l *listener) routePolicies {
	targets := []target{{kind: r.kind, object: key(r)}}
	if l.kind == "Gateway" { // a listener of a ListenerSet may have the same name
		targets = append(targets, target{"Gateway", key(l.gateway), l.Name})
	}
	var out routePolicies
	var all []*ourPolicy // the nearest first
	takeGuards := func(policies ...*ourPolicy) {
		for _, p := range policies {
			if len(all) == 0 || valueOr(p.Spec.InheritAuth, true) {
				out.takeGuards(p, !r.isTCP())
			}
		}
	}
	whole := target{kind: "Gateway", object: key(l.gateway)}
	for _, at := range append(targets, whole) {
		if at == whole { // a policy for a missing listener may be meant for this listener
			takeGuards(b.misplaced[l.gateway]...)
		}
		if p := b.policyFor(at, r, l.gateway); p != nil {
			takeGuards(p)
			takeGuards(b.conflicting[at]...)
			out.nearest = cmp.Or(out.nearest, p)
			all = append(all, p)
		}
	}
	if len(all) > 0 && !r.isTCP() && out.auth == nil && !out.isInvalid() {
		reportLostAuth(r, l.gateway, all)
	}
	for _, p := range out.all() {
		if p.problem != nil {
			r.warn(l.gateway, policyApplied, problem{
				p.problem.reason,
				fmt.Sprintf("all clients are rejected, because Policy %s is invalid: %s", key(p), p.problem.message),
			})
		}
	}
	return out
}

// reportLostAuth reports the policies whose authentication a route lacks, because its nearest policy, all[0], has none.
func reportLostAuth(r *route, g *ourGateway, all []*ourPolicy) {
	for _, p := range all[1:] {
		if !p.hasAuth {
			continue
		}
		why := fmt.Sprintf(
			"%s %s has no authentication, because Policy %s replaces Policy %s, which sets inheritAuth: false",
			r.kind,
			key(r),
			key(all[0]),
			key(p),
		)
		r.warn(g, policyApplied, problem{reasonAuthReplaced, why})
		all[0].open[g] = append(all[0].open[g], why)
		p.open[g] = append(p.open[g], why)
	}
}

// applyTo applies the policies to an HTTP route. If a policy is invalid, all requests get an error, because that policy
// may be what protects the route.
func (ps routePolicies) applyTo(r *routetable.Route, plan *Plan) {
	if ps.isInvalid() {
		*r = Failing(r)
		return
	}
	if ps.nearest != nil {
		ps.nearest.applyTo(r, plan)
	}
	ps.restrictAddresses(r)
	if ps.auth != nil {
		r.Auth = ps.auth.route.Auth
		r.Satisfy = ps.auth.route.Satisfy
		ps.auth.addSecrets(plan)
	}
	if ps.tenants != nil {
		r.Tenants = ps.tenants.route.Tenants
	}
}

func (ps routePolicies) restrictAddresses(r *routetable.Route) {
	if ps.allow != nil {
		r.Allow = ps.allow.route.Allow
	}
	if ps.deny != nil {
		r.Deny = ps.deny.route.Deny
	}
}
