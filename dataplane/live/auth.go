package live

import (
	"bytes"
	"cmp"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

// Auth is the authentication of a rule.
type Auth struct {
	Methods          []AuthMethod    // one of them must accept; none = no authentication
	NeedsAll         bool            // all of them must
	AsksService      bool            // one of them is forward
	CopiedHeaders    []string        // headers that only auth services may set
	TenantHeaders    []string        // CopiedHeaders without those of a team's own methods, which identify no tenant
	WithheldHeaders  []string        // CopiedHeaders, and those that the auth of other routes sets for the same upstreams
	MissingChallenge []message.Field // challenges if there are no credentials
	InvalidChallenge []message.Field // challenges if the credentials are wrong
}

// AuthMethod is one method of authentication, with what it needs to check credentials.
type AuthMethod struct {
	*routetable.Auth              // exactly one of its fields is set
	Keys             *auth.Keys   // for JWT
	Policy           auth.Policy  // for JWT
	Users            *auth.Users  // for Basic
	Service          *AuthService // for Forward
	Feature          any          // a feature.AuthMethod if the method is a feature; that package imports this one

	basicChallenge string
}

// AuthBuilder makes the authentication of rules.
type AuthBuilder struct {
	Keys  func(source string) *auth.Keys // see Credentials; nil = there are none
	Users func(file string) *auth.Users  // see Credentials; if nil, there are no users

	SharedSecret func(location string) *auth.Keys // see SharedSecrets; if nil, no such token is accepted

	ProviderKeys func(jwks string, p loginspec.Provider) *auth.Keys // see Credentials; if nil, there are no keys

	Resolve discovery.Lookup
	Dialer  *dial.Dialer // connects to auth services
	Spawn   func(func())
	Table   *atomic.Pointer[Table]

	// Feature returns AuthMethod.Feature for a method, and the headers that the feature sets. If it is
	// nil, no method is a feature.
	Feature func(*routetable.CompiledRoute, *routetable.Auth) (method any, headers []string, err error)
}

// build makes the authentication of a rule of p. The result is not nil, even with an error.
func (b *AuthBuilder) build(r *routetable.CompiledRoute, p *Table) (*Auth, error) {
	a := &Auth{NeedsAll: r.Spec != nil && r.Spec.Satisfy == "all"}
	for i := range r.Auth {
		m := b.method(&r.Auth[i], p)
		if b.Feature != nil {
			feature, headers, err := b.Feature(r, m.Auth)
			if err != nil {
				return a, err
			}
			m.Feature = feature
			a.CopiedHeaders = append(a.CopiedHeaders, headers...)
		}
		a.Methods = append(a.Methods, m)
		a.MissingChallenge = m.addChallenge(a.MissingChallenge, false)
		a.InvalidChallenge = m.addChallenge(a.InvalidChallenge, true)
		if m.Forward != nil {
			a.AsksService = true
			a.CopiedHeaders = append(a.CopiedHeaders, m.Forward.CopyHeaders...)
		}
		if !r.IsTeamsMethod(m.Auth) { // a team's methods come last
			a.TenantHeaders = a.CopiedHeaders
		}
	}
	a.WithheldHeaders = p.withheldHeaders(r, a.CopiedHeaders)
	return a, nil
}

// addChallenge adds the method's challenge to fields. A challenge with resource metadata goes first, because MCP
// clients read only the first challenge.
func (m *AuthMethod) addChallenge(fields []message.Field, invalid bool) []message.Field {
	challenge := m.challenge(invalid)
	if challenge == "" {
		return fields
	}
	own := message.Append(nil, "www-authenticate", []byte(challenge))
	_, hasMetadata := routetable.ProtectedResourceOf(m.Auth)
	if hasMetadata && !leadsWithMetadata(fields) {
		return append(own, fields...)
	}
	return append(fields, own...)
}

func leadsWithMetadata(challenges []message.Field) bool {
	return len(challenges) > 0 && bytes.Contains(challenges[0].Value, []byte("resource_metadata="))
}

func (b *AuthBuilder) method(a *routetable.Auth, p *Table) AuthMethod {
	m := AuthMethod{Auth: a}
	switch {
	case a.JWT != nil:
		m.Keys = new(auth.Keys)
		m.Policy = auth.Policy{
			Issuer:          a.JWT.Issuer,
			Audience:        a.JWT.Audience,
			AdditionalTypes: a.JWT.AdditionalTypes,
			Require:         a.JWT.Require,
		}
		var err error
		if m.Policy.Algorithms, err = auth.ParseAlgorithms(a.JWT.Algorithms); err != nil {
			m.Policy.Algorithms = 0 // a newer version has written the list, so accept no token
		}
		switch {
		case a.JWT.Secret != "" && b.SharedSecret != nil:
			m.Keys = b.SharedSecret(a.JWT.Secret)
		case a.JWT.FetchesKeys() && b.ProviderKeys != nil:
			m.Keys = b.ProviderKeys(a.JWT.JWKS, a.JWT.Provider())
		case a.JWT.Secret == "" && b.Keys != nil:
			m.Keys = b.Keys(a.JWT.JWKS)
		}
	case a.Basic != nil:
		m.Users = new(auth.Users)
		realm := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(cmp.Or(a.Basic.Realm, "meshgw"))
		m.basicChallenge = `Basic realm="` + realm + `", charset="UTF-8"`
		if b.Users != nil {
			m.Users = b.Users(a.Basic.File)
		}
	case a.Forward != nil:
		m.Service = b.service(a.Forward.URL, p).as(a.Forward)
	}
	return m
}

// challenge returns the method's part of WWW-Authenticate (RFC 9110, section 11.6.1); empty for an
// auth service, which sends its own.
func (m *AuthMethod) challenge(invalid bool) string {
	switch {
	case m.JWT != nil || m.Introspect != nil:
		return credentials.BearerChallenge(m.Auth, invalid)
	case m.APIKey != nil:
		return `ApiKey realm="meshgw", header=` + strconv.Quote(m.APIKey.Header)
	case m.Basic != nil:
		return m.basicChallenge
	case m.MTLS != nil:
		return `ClientCertificate realm="meshgw"` // not a registered scheme: there is none for certificates
	}
	return ""
}
