package routetable

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// jwtRequirements checks the key require of jwt.
func (v *validator) jwtRequirements(at string, j *JWT) {
	if _, needsEmail := j.Require["email"]; j.AllowUnverifiedEmail && !needsEmail {
		v.warnf(
			warnNoEffect,
			at+".allow_unverified_email",
			"has no effect, because require does not list the claim email",
		)
	}
	if !v.Bounded(at+".require", len(j.Require)) {
		return
	}
	for _, claim := range slices.Sorted(maps.Keys(j.Require)) {
		field := at + ".require." + claim
		allowed := j.Require[claim]
		if !isClaimName(claim) {
			v.errorf(at+".require", "expected the name of a claim, got %q", claim)
		} else if v.Bounded(field, len(allowed)) && (len(allowed) == 0 || slices.Contains(allowed, "")) {
			v.errorf(field, "expected at least one value, and no empty value")
		}
	}
}

// requirementWarnings warns about requirements that do not select the users or tokens that they seem to select.
func (v *validator) requirementWarnings(at string, a *Auth) {
	switch {
	case a.JWT != nil:
		v.literalPatterns(at+".jwt", a.JWT.Require, "list each address")
	case a.Login != nil:
		v.literalPatterns(
			at+".login",
			a.Login.Require,
			"to accept all addresses of a domain, use email_domains: [example.com] instead",
		)
	case a.Introspect != nil:
		v.literalPatterns(at+".introspect", a.Introspect.Require, "list each address")
		i := a.Introspect
		hasNoRequirement := len(i.Require) == 0 && !i.Anyone
		if i.AllowUntypedTokens && i.Audience != "" && hasNoRequirement {
			v.warnf(
				warnNoEffect,
				at+".introspect.audience",
				"with allow_untyped_tokens, every active token without an audience is accepted: add require, such as {scope: [api]}",
			)
		}
	}
}

// literalPatterns warns about values of require that look like patterns. emailHint is the advice for an address.
func (v *validator) literalPatterns(at string, require map[string][]string, emailHint string) {
	for _, claim := range slices.Sorted(maps.Keys(require)) {
		for i, value := range require[claim] {
			field := check.Element(at+".require."+claim, i)
			switch {
			case claim == "email" && strings.Index(value, "@") <= 0,
				strings.Contains(value, "*") && strings.Contains(value, "@"):
				v.warnf(
					warnNeverMatches,
					field,
					"%q never matches, because values are compared exactly: %s",
					value,
					emailHint,
				)
			case strings.Contains(value, "*"):
				v.warnf(
					warnLiteralWildcard,
					field,
					"* is not a wildcard here, so only the value %q itself matches: list each allowed value",
					value,
				)
			}
		}
	}
}

// cookieDomains checks that browsers would accept the login cookies of a route on all its hosts. Otherwise users would
// be sent to the provider again and again.
func (v *validator) cookieDomains(r *Route) {
	for i, a := range r.Auth {
		if a.Login == nil || a.Login.CookieDomain == "" {
			continue
		}
		field := check.Element("auth", i) + ".login.cookie_domain"
		domain := a.Login.Domain()
		outside := slices.IndexFunc(r.Hosts, func(host string) bool {
			return !strings.HasSuffix("."+strings.ToLower(host), "."+domain)
		})
		if len(r.Hosts) == 0 {
			v.errorf(field, "needs hosts in that domain, such as hosts: [%q]", "*."+domain)
		} else if outside >= 0 {
			v.errorf(field, "the host %q is not in this domain: give that host a route of its own", r.Hosts[outside])
		}
	}
}
