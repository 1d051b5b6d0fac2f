package tokens

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/node/keystore"
)

// maxLifetime is the longest time that a JWT may have left. A single JWT cannot be revoked, so it must end by itself.
const maxLifetime = 24 * time.Hour

// publicKeyAlgorithms leaves out HMAC, with which an issuer's public key could serve as the secret.
var publicKeyAlgorithms, _ = auth.ParseAlgorithms([]string{
	"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA",
})

var (
	errNoIssuer  = errors.New("no active rule trusts its issuer")
	errNoSubject = errors.New("it lacks the claim sub, which names the caller")
	errLongLived = errors.New("it is valid for more than 24 hours")
	errNoMatch   = errors.New("it matches no rule")
)

// signIn returns the caller with a JWT.
func (s *Store) signIn(jwt, team string) (api.Caller, *api.Problem) {
	claims, ok := claimsOf(jwt)
	if !ok {
		return api.Caller{}, unauthorized("the token is neither a stored token nor a well-formed JWT")
	}
	attempt := signIn{keys: s.cfg.Keys, jwt: []byte(jwt), claims: claims, verified: verifiedTokens{}}
	rule, err := attempt.match(s.rulesFor(claims, team), s.cfg.Now())
	if err != nil && attempt.reloadKeys() {
		rule, err = attempt.match(s.rulesFor(claims, team), s.cfg.Now()) // a rule may have ended during the wait
	}
	if err != nil {
		return api.Caller{}, explain(err, claims)
	}
	name := rule.Name + ":" + printable.Short(printable.Line(claims["sub"][0]))
	return api.Caller{Name: name, Role: rule.Role, TokenID: rule.id()}, nil
}

// claimsOf returns the claims of a JWT, which are not verified.
func claimsOf(jwt string) (claims map[string][]string, ok bool) {
	if strings.Count(jwt, ".") != 2 {
		return nil, false
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.Split(jwt, ".")[1])
	if err == nil {
		claims, err = auth.ParseClaims(payload)
	}
	return claims, err == nil
}

// rulesFor returns the active rules for the issuer that a JWT names, beginning with the strongest role. If team is not
// empty, the rules of other teams come last, so that a member of several teams can act for each of them.
func (s *Store) rulesFor(claims map[string][]string, team string) []token {
	rules := slices.DeleteFunc(s.activeRules(s.cfg.Now()), func(rule token) bool {
		return !slices.Contains(claims["iss"], rule.Trust.Issuer) || !slices.Contains(ruleRoles, listedAs(rule.Role))
	})
	rank := func(rule token) int {
		if of, _ := admincalls.TeamOfRole(rule.Role); team != "" && of != "" && of != team {
			return len(ruleRoles)
		}
		return slices.Index(ruleRoles, listedAs(rule.Role))
	}
	slices.SortStableFunc(rules, func(a, b token) int { return cmp.Compare(rank(a), rank(b)) })
	return rules
}

func issuerOf(rule token) keystore.Issuer {
	return keystore.Issuer{URL: rule.Trust.Issuer, CA: rule.Trust.IssuerCA}
}

// issuersOf returns each issuer of the rules once.
func issuersOf(rules []token) (issuers []keystore.Issuer) {
	seen := map[keystore.Issuer]bool{}
	for _, rule := range rules {
		if issuer := issuerOf(rule); !seen[issuer] {
			seen[issuer] = true
			issuers = append(issuers, issuer)
		}
	}
	return issuers
}

// signIn compares one JWT with rules.
type signIn struct {
	keys     IssuerKeys
	jwt      []byte
	claims   map[string][]string // to be trusted only after a key has verified jwt
	verified verifiedTokens
	outdated *auth.Keys // keys that may lack the key of jwt, or nil
}

// match returns the first rule that admits the JWT.
func (in *signIn) match(rules []token, now time.Time) (token, error) {
	// Each signature is checked once, however many rules an issuer has.
	signers := map[keystore.Issuer]*auth.Keys{}
	refusal := errNoIssuer
	for _, issuer := range issuersOf(rules) {
		keys := in.keys.IssuerKeys(issuer)
		err := in.verify(keys, now, auth.Policy{Issuer: issuer.URL, Require: in.claims})
		if errors.Is(err, auth.ErrUnknownKey) || errors.Is(err, auth.ErrNoKeys) {
			in.outdated = keys
		}
		if err == nil {
			signers[issuer] = keys
		} else {
			refusal = err
		}
	}
	for _, rule := range rules {
		keys, isSigned := signers[issuerOf(rule)]
		if !isSigned {
			continue
		}
		trust := rule.Trust
		err := in.verify(keys, now, auth.Policy{Issuer: trust.Issuer, Audience: trust.Audience, Require: trust.Require})
		switch {
		case err == nil && hasClaims(in.claims, trust.Require):
			return rule, nil
		case err == nil:
			refusal = errNoMatch
		case !errors.Is(refusal, errNoMatch):
			refusal = err
		}
	}
	return token{}, refusal
}

func (in *signIn) verify(keys *auth.Keys, now time.Time, policy auth.Policy) error {
	policy.Algorithms = publicKeyAlgorithms
	if _, err := keys.Verify(in.verified, now, in.jwt, &policy); err != nil {
		return err
	}
	if subject := in.claims["sub"]; len(subject) != 1 || subject[0] == "" {
		return errNoSubject
	}
	expires, _ := strconv.ParseFloat(in.claims["exp"][0], 64) // Verify has checked the number
	if int64(expires) > now.Add(maxLifetime+auth.Leeway).Unix() {
		return errLongLived
	}
	return nil
}

// reloadKeys waits for the current keys of the issuer if they could help, and reports whether it did.
func (in *signIn) reloadKeys() bool { return in.outdated != nil && in.outdated.Reload() }

// hasClaims reports whether claims have one of the accepted values of each required claim.
func hasClaims(claims, required map[string][]string) bool {
	// At some providers, users can enter any address.
	if required["email"] != nil && slices.Contains(claims["email_verified"], "false") {
		return false
	}
	for name, accepted := range required {
		if !slices.ContainsFunc(claims[name], func(value string) bool { return slices.Contains(accepted, value) }) {
			return false
		}
	}
	return true
}

// explain tells the caller why its JWT is refused. It reveals nothing about the rules.
func explain(err error, claims map[string][]string) *api.Problem {
	switch {
	case errors.Is(err, errNoMatch):
		const format = "the JWT is valid, but it matches no rule of 'meshgw token trust'. Its claims are:%s"
		return api.NewProblem(http.StatusForbidden, format, formatClaims(claims))
	case errors.Is(err, auth.ErrNoKeys):
		const detail = "this node has not been able to fetch the keys of the JWT's issuer: 'meshgw doctor' says why"
		return api.NewProblem(http.StatusServiceUnavailable, detail)
	case errors.Is(err, errNoIssuer):
		return unauthorized("the JWT is not accepted: %v %.200q", err, strings.Join(claims["iss"], " "))
	case errors.Is(err, auth.ErrAudience):
		const format = "the JWT is not accepted: no rule for its issuer has its audience %.200q"
		return unauthorized(format, strings.Join(claims["aud"], " "))
	case errors.Is(err, auth.ErrOtherKind):
		return unauthorized("the JWT is not accepted: it is not an access token")
	}
	return unauthorized("the JWT is not accepted: %v", err)
}

// formatClaims returns a line CLAIM=VALUE for each value, as the flag --require takes it.
func formatClaims(claims map[string][]string) string {
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		for _, value := range claims[name] {
			fmt.Fprintf(&lines, "\n%s=%s", printable.Line(name), printable.Line(value))
		}
	}
	return lines.String()
}

// verifiedTokens is an auth.TokenCache for one request.
type verifiedTokens map[[32]byte]*auth.CachedToken

// Get implements auth.TokenCache.
func (v verifiedTokens) Get(key [32]byte) *auth.CachedToken { return v[key] }

// Put implements auth.TokenCache.
func (v verifiedTokens) Put(key [32]byte, t *auth.CachedToken, _ int, _ time.Time) { v[key] = t }
