package credentials

import (
	"slices"
	"strings"
)

// This file decides whether verified claims meet the requirements of a route. The authentication methods jwt, login
// and introspect share it.

// Claims are the verified claims of a user or a token.
type Claims interface {
	// Claim returns the values of a claim, or nil if the claim is absent.
	Claim(name string) []string
}

// MemberHint ends the message about a claim that is an object without values.
const MemberHint = "A route can select a member of an object with a dot, as in realm_access.roles."

// ClaimRules are the requirements of a route. The zero value accepts all claims.
type ClaimRules struct {
	Require              map[string][]string // the allowed values of each claim
	EmailDomains         []string            // such as example.com or *.example.com; if empty, no address is needed
	AllowUnverifiedEmail bool
}

// Denial returns why c does not meet the rules, or the empty string. The result is the rest of a sentence that begins
// with "The user" or "The token". Denial does not allocate for claims that it accepts.
func (r *ClaimRules) Denial(c Claims) string {
	if r.Needs("email") && r.DistrustsEmail(c) {
		return "has an email address that the provider has not verified. Verify the address at the provider, or set allow_unverified_email in the route."
	}
	unmet := "" // the first in alphabetical order, so that the message is always the same
	for name, allowed := range r.Require {
		if !hasAny(name, c.Claim(name), allowed) && (unmet == "" || name < unmet) {
			unmet = name
		}
	}
	if unmet == "" && len(r.EmailDomains) > 0 && !slices.ContainsFunc(c.Claim("email"), r.allowsAddress) {
		unmet = "email"
	}
	switch {
	case unmet == "":
		return ""
	case c.Claim(unmet) == nil:
		return "lacks the claim " + unmet + ", which this route requires. The provider did not send that claim."
	case len(c.Claim(unmet)) == 0:
		return "has an object in the claim " + unmet + ", but this route requires a value. " + MemberHint
	}
	return "does not have a value of the claim " + unmet + " that this route requires."
}

// Needs reports whether the rules depend on a claim.
func (r *ClaimRules) Needs(name string) bool {
	_, isRequired := r.Require[name]
	return isRequired || (name == "email" && len(r.EmailDomains) > 0)
}

// DistrustsEmail reports whether the claim email must not be used.
func (r *ClaimRules) DistrustsEmail(c Claims) bool {
	return !r.AllowUnverifiedEmail && IsEmailUnverified(c)
}

// IsEmailUnverified reports whether the provider says that it has not verified the user's address. Many providers
// never send email_verified, so a missing claim does not count.
func IsEmailUnverified(c Claims) bool {
	return slices.ContainsFunc(c.Claim("email_verified"), func(value string) bool {
		return value == "0" || strings.EqualFold(value, "false")
	})
}

// hasAny reports whether a claim has one of the allowed values. Scopes are separated by spaces (RFC 8693, section 4.2),
// also in the claim scp of Entra ID.
func hasAny(name string, values, allowed []string) bool {
	for _, value := range values {
		if slices.Contains(allowed, value) {
			return true
		}
		if name != "scope" && name != "scp" {
			continue
		}
		for scope := range strings.SplitSeq(value, " ") {
			if slices.Contains(allowed, scope) {
				return true
			}
		}
	}
	return false
}

func (r *ClaimRules) allowsAddress(address string) bool {
	user, domain, _ := strings.Cut(address, "@")
	if user == "" || strings.Contains(domain, "@") {
		return false
	}
	for _, pattern := range r.EmailDomains {
		suffix, isWildcard := strings.CutPrefix(pattern, "*")
		// Both sides have the same length in bytes, so no other Unicode letter can fold to a letter of the ASCII pattern.
		extra := len(domain) - len(suffix)
		hasFittingLength := (isWildcard && extra > 0) || (!isWildcard && extra == 0)
		if hasFittingLength && strings.EqualFold(domain[extra:], suffix) {
			return true
		}
	}
	return false
}
