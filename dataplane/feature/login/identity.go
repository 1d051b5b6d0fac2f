package login

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/dataplane/credentials"
)

// maxFormerNames bounds identity.FormerNames, so that a user cannot grow the cookie by changing names.
const maxFormerNames = 4

// identity is what a login knows about its user. It is part of the session, and is immutable. Nodes of version 0.4.0
// keep only Claims, so the other fields may be missing after such a node has refreshed the login.
type identity struct {
	Claims claims `json:"claims"`

	// FromUserInfo names the claims that the UserInfo endpoint has supplied. The others came from an ID token.
	FromUserInfo []string `json:"userinfo,omitempty"`

	// Unconfirmed names the claims about which the provider has said nothing usable. A route that requires such a claim
	// asks for a new login.
	Unconfirmed []string `json:"unconfirmed,omitempty"`

	// FormerNames are earlier values of userClaims, by which an operator can still end the login.
	FormerNames []string `json:"former,omitempty"`
}

// statements are what the provider has said about a user at one login or refresh.
type statements struct {
	idToken        claims // nil if there is no new ID token
	userInfo       claims // nil if the endpoint was not asked, or has failed
	userInfoIsDown bool   // the endpoint has not rejected the access token, so a later call may get an answer
}

// leavesOpen reports whether an ID token lacks something that the UserInfo endpoint may have. idToken may be nil.
func leavesOpen(idToken claims, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return len(idToken[name]) == 0 || (name == "email" && len(idToken["email_verified"]) == 0)
	})
}

// describesLogin reports whether a claim is about the act of logging in, which a refresh does not repeat.
func describesLogin(name string) bool {
	return slices.Contains([]string{"sub", "sid", "acr", "amr", "auth_time"}, name)
}

// newIdentity returns the identity at a login. It has the needed claims, and those by which a logout finds the session.
func newIdentity(said statements, needed []string) identity {
	first := identity{Claims: claims{}}
	for _, name := range needed {
		first.Claims[name] = nil
	}
	for _, name := range identifyingClaims() {
		if len(said.idToken[name])+len(said.userInfo[name]) > 0 {
			first.Claims[name] = nil
		}
	}
	if said.userInfoIsDown { // UserInfo might have supplied any claim that the ID token lacks
		first.FromUserInfo = needed
	}
	return first.updated(said)
}

// updated returns the identity after new statements of the provider.
func (id identity) updated(said statements) identity {
	next := identity{Claims: claims{}, FormerNames: id.FormerNames}
	for _, name := range slices.Sorted(maps.Keys(id.Claims)) {
		c := id.claim(name).updated(name, said)
		next.Claims[name] = c.values
		if c.isFromUserInfo {
			next.FromUserInfo = append(next.FromUserInfo, name)
		}
		if c.isUnconfirmed {
			next.Unconfirmed = append(next.Unconfirmed, name)
		}
	}
	if verdict := id.emailVerdict(next.Claims.first("email"), said); verdict != nil {
		next.Claims["email_verified"] = verdict
	} else if id.awaitsVerdict(next.Claims.first("email"), said) && !slices.Contains(next.Unconfirmed, "email_verified") {
		next.Unconfirmed = append(next.Unconfirmed, "email_verified")
	}
	for _, claim := range userClaims() {
		name := id.Claims.first(claim)
		hasChanged := name != "" && name != next.Claims.first(claim)
		if hasChanged && len(next.FormerNames) < maxFormerNames && !slices.Contains(next.FormerNames, name) {
			next.FormerNames = append(slices.Clip(next.FormerNames), name)
		}
	}
	return next
}

// emailVerdict returns the value of email_verified for an address, or nil if the provider has never given one. Only
// a source that has the same address, or no address, can vouch for it. If the sources disagree, it is unverified.
func (id identity) emailVerdict(address string, said statements) (verdict []string) {
	if address == "" {
		return nil
	}
	for _, source := range []claims{said.idToken, said.userInfo} {
		if other := source.first("email"); other != "" && other != address {
			continue
		}
		if credentials.IsEmailUnverified(source) {
			return source["email_verified"]
		}
		if verdict == nil {
			verdict = source["email_verified"]
		}
	}
	if verdict == nil && (address == id.Claims.first("email") || credentials.IsEmailUnverified(id.Claims)) {
		return id.Claims["email_verified"]
	}
	return verdict
}

// awaitsVerdict reports whether an outage has kept the UserInfo endpoint from saying whether a new address is verified.
func (id identity) awaitsVerdict(address string, said statements) bool {
	if address == "" || said.userInfo != nil {
		return false
	}
	return (said.userInfoIsDown && address != id.Claims.first("email")) || id.isEmailInDoubt()
}

// isEmailInDoubt reports whether the provider has yet to say whether the address is verified. An earlier verdict on the
// same address holds, even if a refresh has not repeated it.
func (id identity) isEmailInDoubt() bool {
	return slices.Contains(id.Unconfirmed, "email_verified") && len(id.Claims["email_verified"]) == 0
}

// sourcedClaim is one claim of an identity.
type sourcedClaim struct {
	values         []string
	isFromUserInfo bool
	isUnconfirmed  bool
}

func (id identity) claim(name string) sourcedClaim {
	return sourcedClaim{id.Claims[name], slices.Contains(id.FromUserInfo, name), slices.Contains(id.Unconfirmed, name)}
}

// updated returns a claim after new statements of the provider.
func (c sourcedClaim) updated(name string, said statements) sourcedClaim {
	inIDToken, isInIDToken := said.idToken[name]
	inUserInfo, isInUserInfo := said.userInfo[name]
	switch {
	case len(inIDToken) > 0:
		return sourcedClaim{values: inIDToken}
	case describesLogin(name) && len(c.values) > 0:
		return c
	case isInUserInfo:
		return sourcedClaim{values: inUserInfo, isFromUserInfo: true}
	case isInIDToken: // an empty list, or an object without values
		return sourcedClaim{values: inIDToken}
	case c.isFromUserInfo && said.userInfo != nil:
		return sourcedClaim{isFromUserInfo: true}
	case !c.isFromUserInfo && (said.idToken == nil || len(c.values) == 0):
		return c
	}
	// The claim's source has failed, or is an ID token that leaves the claim out. The user may have lost the claim, but a
	// refresh need not repeat it either (OpenID Connect Core, section 12.2). Only a new login can show which is true.
	c.isUnconfirmed = true
	if !slices.Contains(userClaims(), name) { // the application must still know who the user is
		c.values = nil
	}
	return c
}
