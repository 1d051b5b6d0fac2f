package login

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// claims are the values of verified claims, by name. In a session, a name without values is a claim that was
// looked for and that the user does not have.
type claims map[string][]string

// Claim implements exchange.Claims.
func (c claims) Claim(name string) []string { return c[name] }

// hasAll reports whether each of the names was looked for.
func (c claims) hasAll(names []string) bool {
	for _, name := range names {
		if _, ok := c[name]; !ok {
			return false
		}
	}
	return true
}

func (c claims) first(name string) string {
	if len(c[name]) == 0 {
		return ""
	}
	return c[name][0]
}

// size estimates the memory of c in bytes.
func (c claims) size() (bytes int) {
	for name, values := range c {
		bytes += len(name) + 64
		for _, value := range values {
			bytes += len(value) + 16
		}
	}
	return bytes
}

// withoutEmail hides an address that the provider has not verified.
type withoutEmail claims

// Claim implements exchange.Claims.
func (c withoutEmail) Claim(name string) []string {
	if name == "email" {
		return nil
	}
	return c[name]
}

// policy is what a method requires of claims, and the headers that it makes of them.
type policy struct {
	rules       credentials.ClaimRules
	headerNames []string // in lower case
	headers     []claimHeader
}

type claimHeader struct {
	field message.Field // without a value
	claim string
}

func newPolicy(rules credentials.ClaimRules, claimByHeader map[string]string) policy {
	p := policy{rules: rules}
	for _, name := range slices.Sorted(maps.Keys(claimByHeader)) {
		p.headers = append(p.headers, claimHeader{p.addHeader(name), claimByHeader[name]})
	}
	return p
}

// addHeader reserves a header for the method, and returns its field without a value.
func (p *policy) addHeader(name string) message.Field {
	lower := strings.ToLower(name)
	p.headerNames = append(p.headerNames, lower)
	return message.Append(nil, lower, nil)[0]
}

// Headers implements feature.AuthMethod.
func (p *policy) Headers() []string { return p.headerNames }

// claimNames returns the claims that p reads. A name may be repeated.
func (p *policy) claimNames() []string {
	names := slices.Collect(maps.Keys(p.rules.Require))
	if p.rules.Needs("email") {
		names = append(names, "email")
	}
	for _, h := range p.headers {
		names = append(names, h.claim)
	}
	return names
}

// admit gives the request its claims and headers, if the claims meet the requirements. owner is the subject of
// the error message.
func (p *policy) admit(x *exchange.Exchange, c claims, owner string) *feature.AuthError {
	if why := p.rules.Denial(c); why != "" {
		return &feature.AuthError{
			Error: problem.Error{Code: problem.Denied, Detail: owner + " " + why},
			Rank:  feature.NotAllowed,
		}
	}
	x.Claims = p.trusted(c)
	for _, h := range p.headers {
		h.field.Value = headers.AppendClaim(nil, x.Claims.Claim(h.claim))
		if len(h.field.Value) > 0 {
			x.AuthUpstreamFields = append(x.AuthUpstreamFields, h.field)
		}
	}
	return nil
}

// trusted returns the claims that the route may use.
func (p *policy) trusted(c claims) exchange.Claims {
	if p.rules.DistrustsEmail(c) {
		return withoutEmail(c)
	}
	return c
}

// unavailable is the error for credentials that cannot be checked now.
func unavailable(detail string) *feature.AuthError {
	return &feature.AuthError{
		Rank: feature.Undecided,
		Error: problem.Error{
			Code:   problem.Unauthenticated,
			Status: 503,
			Detail: detail,
			Fields: message.Append(nil, "retry-after", []byte("5")),
		},
	}
}
