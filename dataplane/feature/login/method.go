package login

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

const (
	defaultLifetime = 12 * time.Hour
	keepOpenedFor   = 5 * time.Minute // how long an opened session stays in the cache
)

// method is the login of one route. It is immutable.
type method struct {
	client
	policy
	spec     *loginspec.Login
	scopes   []string
	lifetime time.Duration
	needed   []string // the claims that the route reads

	parameters map[string]string // for the provider's login page
	demands    []demand

	tokenField  message.Field // the header for the access token, without a value
	tokenPrefix string        // what that header has before the token

	// name is the same for routes that can share a login: those with the same issuer, client, scopes and parameters.
	name  string
	scope string // the issuer, the client, the scopes and the parameters in full, to which cookies are bound
	jar   jar
}

func (f *logins) newMethod(rule *routetable.CompiledRoute, spec *loginspec.Login) *method {
	rules := credentials.ClaimRules{
		Require:              spec.Require,
		EmailDomains:         spec.EmailDomains,
		AllowUnverifiedEmail: spec.AllowUnverifiedEmail,
	}
	m := &method{
		client:   f.loginClient(rule, spec),
		policy:   newPolicy(rules, spec.Headers),
		spec:     spec,
		scopes:   []string{"openid", "email", "profile"},
		lifetime: cmp.Or(time.Duration(spec.Lifetime), defaultLifetime),
	}
	if len(spec.Scopes) > 0 {
		others := slices.Compact(slices.Sorted(slices.Values(spec.Scopes)))
		others = slices.DeleteFunc(others, func(s string) bool { return s == "openid" })
		m.scopes = append([]string{"openid"}, others...)
	}
	m.needed = append(m.claimNames(), rule.ClaimsInUse()...)
	m.parameters = parametersToSend(spec.Parameters)
	m.demands = demandsOf(spec.Parameters)
	for _, d := range m.demands {
		m.needed = append(m.needed, d.claim)
	}
	if spec.TenantClaim != "" {
		m.needed = append(m.needed, spec.TenantClaim)
	}
	if spec.AccessTokenHeader != "" {
		m.tokenField = m.addHeader(spec.AccessTokenHeader)
	}
	if strings.EqualFold(spec.AccessTokenHeader, "authorization") {
		m.tokenPrefix = "Bearer "
	}
	// A parameter can ask for a stronger login, so a login without the parameter must not do for this route.
	m.scope = fmt.Sprintf("%q %q %q %q", m.Issuer, m.id, m.scopes, spec.Parameters)
	domain := spec.Domain()
	// Another discovery document has other keys, and so vouches for other users.
	if spec.DiscoveryURL != "" || domain != "" {
		m.scope += fmt.Sprintf(" %q %q", spec.DiscoveryURL, domain)
	}
	sum := sha256.Sum256([]byte(m.scope))
	m.name = hex.EncodeToString(sum[:8])
	m.jar = newJar(m.name, domain)
	return m
}

// Authenticate implements feature.AuthMethod.
func (m *method) Authenticate(x *exchange.Exchange) *feature.AuthError {
	now := m.node.Now()
	opened := m.sessionOf(x, now)
	if opened == nil || !m.isValid(x, opened, now) {
		return m.askForLogin(x)
	}
	s := opened.session
	if s.needsRefresh(now) {
		s = m.renew(s)
		if s.Refused {
			return m.askForLogin(x)
		}
		if s.Generation > opened.Generation {
			fields, err := m.sessionCookie(x, s)
			if err != nil {
				return m.askForLogin(x) // the callback shows the error
			}
			x.AuthClientFields = append(x.AuthClientFields, fields...)
		}
	}
	if s.isOverdue(now) {
		// Only this refresh token may be at fault, and the user must not be stuck with it.
		if feature.IsNavigation(x) {
			return m.sendToProvider(x)
		}
		return unavailable(
			"The login provider has not confirmed this login for over an hour, so open the page again to log in. `meshgw status` has the reason.",
		)
	}
	// A refresh can lower the level of a login.
	if m.needsConfirmation(s) || m.lacksToken(s, now) || m.unmetDemand(s.Claims) != nil {
		return m.askForLogin(x)
	}
	x.User = message.UnsafeBytes(m.userName(s))
	if denied := m.admit(x, m.usableClaims(s), "The user"); denied != nil {
		if !feature.WantsPage(x) { // the page has a link
			denied.Detail += " To log in again or as another user, open " + logoutPath + "."
		}
		return denied
	}
	x.Login = opened
	if m.spec.AccessTokenHeader != "" && check.IsHeaderValue(s.AccessToken) {
		field := m.tokenField
		field.Value = []byte(m.tokenPrefix + s.AccessToken)
		x.AuthUpstreamFields = append(x.AuthUpstreamFields, field)
	}
	return nil
}

// needsConfirmation reports whether the route's decision to admit a user depends on something that the provider has not
// confirmed.
func (m *method) needsConfirmation(s *session) bool {
	return slices.ContainsFunc(s.Unconfirmed, m.dependsOn) || (m.doubtsEmail(s) && m.dependsOn("email"))
}

// dependsOn reports whether a claim decides whether the route admits a user.
func (m *method) dependsOn(claim string) bool {
	return m.rules.Needs(claim) || claim == m.spec.TenantClaim
}

// doubtsEmail reports whether the route must do without the user's address until the provider has answered about it.
func (m *method) doubtsEmail(s *session) bool {
	return !m.rules.AllowUnverifiedEmail && s.isEmailInDoubt()
}

// usableClaims returns the claims of a session, without an address that is in doubt.
func (m *method) usableClaims(s *session) claims {
	if !m.doubtsEmail(s) {
		return s.Claims
	}
	usable := maps.Clone(s.Claims)
	delete(usable, "email")
	return usable
}

// lacksToken reports whether the route passes an access token on, and only a new login can supply that token.
func (m *method) lacksToken(s *session, now time.Time) bool {
	if m.spec.AccessTokenHeader == "" {
		return false
	}
	return s.AccessToken == "" || (s.TokenEnd != 0 && now.UnixMilli() >= s.TokenEnd)
}

// userName returns the name of a user for the access log. `meshgw logout` accepts this name.
func (m *method) userName(s *session) string {
	if email := s.Claims.first("email"); email != "" && !m.rules.DistrustsEmail(s.Claims) && !m.doubtsEmail(s) {
		return email
	}
	return cmp.Or(s.Claims.first("preferred_username"), s.Claims.first("sub"))
}

// site returns where a login is valid: at the host of the request, or at all hosts of the cookie's domain. The result
// is valid only during the request.
func (m *method) site(x *exchange.Exchange) []byte {
	if m.jar.domain != "" {
		return message.UnsafeBytes(m.jar.domain)
	}
	return x.Host
}

// sessionOf returns the session in the request's cookie, or nil. The session may have ended.
func (m *method) sessionOf(x *exchange.Exchange, now time.Time) *openedSession {
	value := m.jar.read(x)
	if len(value) == 0 {
		return nil
	}
	keysAt := m.keys.Revision()
	if s, ok := m.sessions.Get(value, now); ok && s.keysAt == keysAt {
		if s.scope == m.scope && s.site == string(m.site(x)) {
			return s
		}
	}
	s := &openedSession{session: new(session), scope: m.scope, site: string(m.site(x)), keysAt: keysAt, ended: m.ended}
	if m.open(string(value), s.session, "session", s.scope, s.site) != nil {
		return nil
	}
	s.endKeys = m.endKeys(s.session)
	m.sessions.Put(value, s, s.size(), now.Add(keepOpenedFor))
	return s
}

// isValid reports whether a session is still on, and has all the claims that the route and the tenants read. A
// session from before a change of the route may lack a claim that the user has.
func (m *method) isValid(x *exchange.Exchange, s *openedSession, now time.Time) bool {
	end := min(s.End, s.Started+m.lifetime.Milliseconds())
	if now.UnixMilli() >= end || m.ended.has(s) {
		return false
	}
	return s.Claims.hasAll(m.needed) && s.Claims.hasAll(x.Table.Compiled.TenantClaims())
}

// sessionCookie returns the headers that give the client a session, and its ID token if it has a new one.
func (m *method) sessionCookie(x *exchange.Exchange, s *session) ([]message.Field, error) {
	inCookie := *s
	inCookie.IDToken = ""
	sealed := m.seal(&inCookie, "session", m.scope, string(m.site(x)))
	// With a cookie that cannot be opened, the browser would be redirected forever.
	if m.open(sealed, new(session), "session", m.scope, string(m.site(x))) != nil {
		return nil, fmt.Errorf(
			"the claims of the login have more than %d bytes: have the provider send fewer groups or roles",
			maxUnsealed,
		)
	}
	lasts := time.UnixMilli(s.End).Sub(m.node.Now())
	fields, err := m.jar.write(x, sealed, lasts)
	if err != nil || s.IDToken == "" {
		return fields, err
	}
	return m.setHint(fields, x, s.IDToken, lasts), nil
}

// askForLogin sends a browser to the provider. Other clients could not log in there, so they get 401.
func (m *method) askForLogin(x *exchange.Exchange) *feature.AuthError {
	if feature.IsNavigation(x) {
		return m.sendToProvider(x)
	}
	return &feature.AuthError{
		Rank: feature.NoCredentials,
		Error: problem.Error{
			Code:   problem.Unauthenticated,
			Detail: "The route requires a login. Open the page in a browser to log in.",
			Fields: x.Route.Auth.MissingChallenge,
		},
	}
}
