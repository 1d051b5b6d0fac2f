package admit

import (
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/grant"
	"github.com/meshgw/meshgw/dataplane/headers"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/internal/auth"

	"github.com/meshgw/meshgw/routetable"
)

// Authentication checks the credentials of requests.
type Authentication struct {
	Now            func() time.Time
	Log            zerolog.Logger
	Headers        *headers.Writer
	PasswordChecks chan struct{}   // semaphore
	Tokens         auth.TokenCache // required if a route verifies tokens

	Conns           *upstream.Registry // registers the connections to auth services
	ResponseBuffers *sync.Pool
}

// authenticate accepts a request that one of the rule's methods accepts, or all. It runs after the
// cheaper checks of admit, and before limits, which may count by tenant. From then on the client's
// values of the route's WithheldHeaders are ignored, even if no auth service was asked.
func (an *Authentication) authenticate(x *exchange.Exchange, access *Access) bool {
	admitting, accepted := an.checkMethods(x, access)
	x.AuthHeaders = x.Route.Auth.WithheldHeaders
	if x.ParentAuth {
		keepVerifiedByParent(x)
	}
	x.Authenticated = accepted && !x.Preflight
	if x.Authenticated && len(x.Route.Auth.Methods) > 1 && !x.Route.Auth.NeedsAll {
		access.removeUnverified(x, admitting)
	}
	hasRefusedScopes := x.APIKey.Scopes != "" && x.Key.Tenant == nil
	isKeyRefused := x.APIKey.Expired || hasRefusedScopes
	if accepted && (isKeyRefused || x.Tenant == nil || !x.Tenant.IsStored()) {
		x.APIKey = credentials.KeyLabel{} // another method has identified the client
	}
	return accepted
}

// keepVerifiedByParent lets a subrequest keep the headers that its parent's auth has set, unless its own auth sets them.
func keepVerifiedByParent(x *exchange.Exchange) {
	x.AuthHeaders = slices.DeleteFunc(slices.Clone(x.AuthHeaders), func(name string) bool {
		return slices.Contains(x.Scratch.ParentHeaders, name) && !slices.Contains(x.Route.Auth.CopiedHeaders, name)
	})
}

// checkMethods reports whether the rule's methods accept a request. admitting is the position of the method that has
// accepted it, if one was needed.
func (an *Authentication) checkMethods(x *exchange.Exchange, access *Access) (admitting int, accepted bool) {
	a := x.Route.Auth
	if x.Preflight {
		return 0, true // browsers never send credentials with them (Fetch, section 4.8)
	}
	if len(a.Methods) == 0 {
		an.tenantFromCert(x)
		return 0, true
	}
	if a.AsksService {
		// The auth service might check one value, and the upstream use another.
		if _, count := message.Named(x.Fields, "authorization"); count > 1 {
			x.Result.Problem = problem.Invalid(400, "The request has more than one Authorization header.")
			return 0, false
		}
	}
	needsOneTenant := a.NeedsAll && x.Route.Spec.HasTenantClaim()
	if needsOneTenant {
		x.Tenant = nil // the header of a trusted proxy is no credential
	}
	var why *authError
	var areaUser []byte
	for i := range a.Methods {
		earlier := len(x.AuthUpstreamFields)
		tenant := x.Tenant
		// A team's method may reject a request, but cannot change whom the area's methods have identified.
		followsArea := i > 0 && x.Route.IsTeamsMethod(a.Methods[i].Auth) && !x.Route.IsTeamsMethod(a.Methods[0].Auth)
		if followsArea && !x.Route.IsTeamsMethod(a.Methods[i-1].Auth) {
			x.AreaClaims = x.Claims
			areaUser = x.User
		}
		r := an.check(x, &a.Methods[i], access)
		if len(areaUser) > 0 {
			x.User = areaUser
		}
		if x.Tenant != tenant {
			keepInRegions(x, x.Tenant) // a later method may replace the tenant
		}
		if r == nil && (needsOneTenant || followsArea) {
			r = twoTenants(tenant, x.Tenant)
		}
		x.AuthUpstreamFields = withoutRepeated(x.AuthUpstreamFields, earlier)
		if r != nil && r.rank == feature.BadCredentials && r.StatusCode() == 401 {
			x.Scratch.Tally.WrongCredentials = true
		}
		switch {
		case r == nil && (!a.NeedsAll || i == len(a.Methods)-1):
			return i, true
		case r != nil && (a.NeedsAll || x.Result.Problem != nil): // no other method can make up for a broken body
			x.Result.Problem = &r.Error
			return 0, false
		case r != nil && (why == nil || r.outranks(why, x)):
			why = r
		}
	}
	x.Result.Problem = &why.Error
	return 0, false
}

// withoutRepeated removes the headers of the latest method that an earlier method has already set. The first earlier
// fields are those of the earlier methods. A single method may still give a header several values.
func withoutRepeated(fields []message.Field, earlier int) []message.Field {
	if earlier == 0 {
		return fields
	}
	kept := slices.DeleteFunc(fields[earlier:], func(f message.Field) bool {
		return headers.HasField(fields[:earlier], f.Name)
	})
	return fields[:earlier+len(kept)]
}

// check returns nil if a method accepts the credentials, and sets the tenant of the request.
func (an *Authentication) check(x *exchange.Exchange, m *live.AuthMethod, access *Access) *authError {
	switch {
	case m.Feature != nil:
		return access.checkWithFeature(x, m)
	case m.JWT != nil:
		return an.checkToken(x, m, access)
	case m.APIKey != nil:
		return checkAPIKey(x, m.APIKey)
	case m.Basic != nil:
		return an.checkPassword(x, m.Users)
	case m.MTLS != nil:
		return an.checkCertificate(x)
	case m.Forward != nil:
		return an.checkWithService(x, m)
	}
	return authUnavailable("This gateway does not have the route's method of authentication.")
}

// checkWithFeature asks a method that is a feature. The methods after it read the headers that it has set.
func (a *Access) checkWithFeature(x *exchange.Exchange, method *live.AuthMethod) *authError {
	m := method.Feature.(feature.AuthMethod)
	earlier := x.Claims
	earlierLogin := x.Login
	earlierFields := len(x.AuthUpstreamFields)
	tenant := x.Tenant
	if e := m.Authenticate(x); e != nil {
		x.Claims = earlier // another method may accept the request
		return &authError{e.Error, e.Rank}
	}
	var refusal *authError
	if claim := routetable.TenantClaimOf(method.Auth); claim != "" {
		refusal = a.useClaimedTenant(x, x.Claims, claim)
	} else if earlier == nil && x.Claims != nil && x.Tenant == tenant && !x.Route.IsTeamsMethod(method.Auth) {
		refusal = tenantFromClaims(x, x.Claims)
	}
	if refusal != nil {
		x.Claims = earlier
		x.Login = earlierLogin
		x.AuthUpstreamFields = x.AuthUpstreamFields[:earlierFields]
		return refusal
	}
	x.AuthHeaders = slices.Concat(x.AuthHeaders, m.Headers())
	for i := range x.AuthUpstreamFields {
		x.ReplacedHeaders |= live.GatewayHeader(string(x.AuthUpstreamFields[i].Name))
	}
	return nil
}

// authError is the error response to a request that a method rejects.
type authError struct {
	problem.Error
	rank feature.AuthRank
}

// outranks reports whether the client of x should get e instead of the error of an earlier method. Among errors of the
// same rank, a browser gets the redirect to a login page, so that the order of the methods does not matter to it.
func (e *authError) outranks(earlier *authError, x *exchange.Exchange) bool {
	if e.rank != earlier.rank {
		return e.rank > earlier.rank
	}
	return e.Status/100 == 3 && earlier.Status/100 != 3 && feature.IsNavigation(x)
}

// missingCredentials is the error for a request without credentials.
func missingCredentials(x *exchange.Exchange) *authError {
	return &authError{
		problem.Error{
			Code:   problem.Unauthenticated,
			Detail: "The route requires credentials.",
			Fields: x.Route.Auth.MissingChallenge,
		},
		feature.NoCredentials,
	}
}

// invalidCredentials is the error for a request with wrong credentials.
func invalidCredentials(x *exchange.Exchange, detail string) *authError {
	return &authError{
		problem.Error{Code: problem.Unauthenticated, Detail: detail, Fields: x.Route.Auth.InvalidChallenge},
		feature.BadCredentials,
	}
}

// authUnavailable is the error for a request whose credentials cannot be checked now.
func authUnavailable(detail string) *authError {
	return &authError{
		problem.Error{
			Code:   problem.Unauthenticated,
			Status: 503,
			Detail: detail,
			Fields: message.Append(nil, "retry-after", []byte("1")),
		},
		feature.Undecided,
	}
}

// checkAPIKey accepts the API keys of tenants.
func checkAPIKey(x *exchange.Exchange, method *routetable.APIKey) *authError {
	key, count := credentials.FindKey(method, x.FieldsFor(method.Header), x.QueryKeys)
	switch {
	case count == 0:
		return missingCredentials(x)
	case count > 1:
		return invalidCredentials(x, "The request has more than one API key.")
	}
	t, label, sum := x.Route.Table.IdentifyAPIKey(x.Route.CompiledRoute, method.Header, key)
	if t != nil || label.Expired {
		x.APIKey = label
	}
	if t == nil {
		return invalidCredentials(x, "The API key is not valid.")
	}
	if !method.Admits(label.Scopes) { // before UseTenant, or a later method would admit the request as this tenant
		return scopeRefusal(method)
	}
	x.UseTenant(t)
	if t.IsStored() {
		if refusal, isRefused := tenantRefusal(x); isRefused { // now, because a later method may replace the tenant
			return &authError{refusal, feature.NotAllowed}
		}
	}
	x.Key = grant.Key{Tenant: t.CompiledTenant, Sum: sum}
	return nil
}

// scopeRefusal is the error for a key that has none of the method's scopes.
func scopeRefusal(method *routetable.APIKey) *authError {
	detail := "The API key has scopes, and the route is open only to keys without scopes."
	if len(method.Scopes) > 0 {
		detail = "The API key needs one of these scopes: " + strings.Join(method.Scopes, ", ") + "."
	}
	return &authError{problem.Error{Code: problem.ScopeNotAllowed, Detail: detail}, feature.NotAllowed}
}

// authorization returns the value of Authorization; nil unless the request has exactly one.
func authorization(x *exchange.Exchange) []byte {
	value, count := message.Named(x.FieldsFor("authorization"), "authorization")
	if count != 1 {
		return nil // with two headers, an upstream might use the unchecked value
	}
	return value
}

// checkToken accepts bearer tokens (JWT).
func (an *Authentication) checkToken(x *exchange.Exchange, m *live.AuthMethod, access *Access) *authError {
	token, ok := auth.Bearer(authorization(x))
	if !ok {
		return missingCredentials(x)
	}
	policy := m.Policy.ForClient(x.ClientCert)
	t, err := m.Keys.Verify(an.Tokens, an.Now(), token, &policy)
	if errors.Is(err, auth.ErrUnknownKey) {
		access.Load.waiting.Add(1) // otherwise invented tokens could use up the limit of requests in flight
		if m.Keys.Reload() {
			t, err = m.Keys.Verify(an.Tokens, an.Now(), token, &policy)
		}
		access.Load.waiting.Add(-1)
	}
	switch {
	case err == nil:
		return access.admitToken(x, m.Auth, x.HoldToken(t))
	case errors.Is(err, auth.ErrNoKeys):
		return authUnavailable("The keys that verify tokens are not loaded yet. Try again in a few seconds.")
	case errors.Is(err, auth.ErrBoundToCertificate) && x.ForeignCert: // a new connection can present the certificate
		return &authError{exchange.Misdirected(), feature.NotAllowed}
	}
	return invalidCredentials(x, credentials.ExplainRefusal(err))
}

// admitToken accepts a verified token if it has the claims that the route requires.
func (a *Access) admitToken(x *exchange.Exchange, method *routetable.Auth, t *auth.Token) *authError {
	spec := method.JWT
	if subject := t.Claim("sub"); len(subject) > 0 {
		x.User = message.UnsafeBytes(subject[0])
	}
	rules := credentials.ClaimRules{Require: spec.Require, AllowUnverifiedEmail: spec.AllowUnverifiedEmail}
	if why := rules.Denial(t); why != "" {
		e := denied("The token " + why)
		e.Fields = credentials.DenialFields(method, &rules, t)
		return e
	}
	claims := rules.TrustedClaims(t)
	var refusal *authError
	if spec.TenantClaim != "" {
		refusal = a.useClaimedTenant(x, claims, spec.TenantClaim)
	} else if !x.Route.IsTeamsMethod(method) { // a team's own issuer could otherwise act as any tenant
		refusal = tenantFromClaims(x, claims)
	}
	if refusal != nil {
		return refusal
	}
	x.AcceptToken(t, &rules)
	return nil
}

const (
	// passwordCheckWait is how long a request may wait for a password check.
	passwordCheckWait = time.Second
	// maxCredentials is how many bytes of credentials are decoded without allocating.
	maxCredentials = 512
)

// MaxPasswordChecks is how many passwords are checked concurrently. Half of the CPUs stay free
// while somebody guesses passwords, and with 8 at most argon2id uses up to half a GiB of memory.
func MaxPasswordChecks() int { return min(max(1, runtime.GOMAXPROCS(0)/2), 8) }

// checkPassword accepts user names and passwords (HTTP Basic).
func (an *Authentication) checkPassword(x *exchange.Exchange, users *auth.Users) *authError {
	if x.Scratch.Credentials == nil {
		x.Scratch.Credentials = make([]byte, 0, maxCredentials)
	}
	login, ok := auth.Basic(x.Scratch.Credentials, authorization(x))
	if !ok {
		return missingCredentials(x)
	}
	verdict := users.Cached(login)
	if verdict == auth.NotCached {
		if !an.acquirePasswordCheck() {
			return &authError{
				problem.Error{
					Code:   problem.Overloaded,
					Detail: "Too many password checks are waiting. Try again in a few seconds.",
				},
				feature.Undecided,
			}
		}
		defer func() { <-an.PasswordChecks }()
		verdict = users.Cached(login)
		if verdict == auth.NotCached && users.Check(login) { // another request may have checked it meanwhile
			verdict = auth.Admitted
		}
	}
	switch verdict {
	case auth.Admitted:
		x.User = login.Name
		return nil
	case auth.NoUsers:
		return authUnavailable("The password file is not loaded yet. Try again in a few seconds.")
	case auth.NotCached, auth.Refused:
	}
	return invalidCredentials(x, "The user name or the password is wrong.")
}

// acquirePasswordCheck waits up to passwordCheckWait for a free slot, and reports whether it got
// one.
func (an *Authentication) acquirePasswordCheck() bool {
	select {
	case an.PasswordChecks <- struct{}{}:
		return true
	case <-time.After(passwordCheckWait):
		return false
	}
}

// checkCertificate accepts client certificates that the listener has verified.
func (an *Authentication) checkCertificate(x *exchange.Exchange) *authError {
	switch {
	case x.ForeignCert, x.SNI != "" && x.SNI != string(x.Host):
		// HTTP/2 clients may reuse a connection for other hosts. The certificate was presented for
		// the first host only, whose CAs may be others.
		return &authError{exchange.Misdirected(), feature.NotAllowed}
	case x.ClientCert == nil:
		return missingCredentials(x)
	case !x.ClientCert.Valid(an.Now()):
		return invalidCredentials(x, "The client's certificate has expired.")
	}
	an.tenantFromCert(x)
	return nil
}
