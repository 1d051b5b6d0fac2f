package admit_test

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/credentials"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/cache"
	"github.com/meshgw/meshgw/dataplane/feature/errorpages"
	"github.com/meshgw/meshgw/dataplane/feature/gather"
	"github.com/meshgw/meshgw/dataplane/feature/login"
	"github.com/meshgw/meshgw/dataplane/feature/resourcemetadata"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/loginspec"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/oidctest"
	"github.com/meshgw/meshgw/test/proxytest"
)

// signed is the beginning of a jwt block that accepts the tokens of platform.token.
const signed = `secret: /shared, issuer: "https://id.test", algorithms: HS256`

type claims = map[string]any

// platform is a gateway with stored tenants. The key of the tenant NAME is key-NAME.
type platform struct {
	*proxytest.Gateway
	t            *testing.T
	provider     *oidctest.Provider
	tenants      sync.Map // *live.Tenant by name
	isIncomplete atomic.Bool
	log          nodetest.Buffer
	received     nodetest.Buffer // the requests that the service has got
}

// startPlatform serves routes, in which ${PROVIDER} is an OpenID provider that knows the user ann.
func startPlatform(t *testing.T, routes string, changes ...func(*platform, *dataplane.Config)) *platform {
	t.Helper()
	p := &platform{t: t, provider: oidctest.Start(t, "ann")}
	for _, name := range []string{"acme", "globex", "42", "stored-ann"} {
		p.store(name, "pro", false)
	}
	plane := dataplane.Config{StoredTenants: p, IsIncomplete: p.isIncomplete.Load, Credentials: sharedSecret{}}
	for _, change := range changes {
		change(p, &plane)
	}
	if !strings.Contains(routes, "\nupstreams:") {
		routes = `upstreams: [{name: api, endpoints: ["${SERVICE}"]}, {name: side, endpoints: ["${SERVICE}"]}]` + "\n" + routes
	}
	var served atomic.Int64
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(&p.received, r.RequestURI, r.Header)
		if r.URL.Path == "/public" {
			w.Header().Set("cache-control", "public, max-age=600")
		}
		w.Header()["Vary"] = r.URL.Query()["vary"]
		fmt.Fprintf(w, "%s for %s%s, number %d", r.RequestURI, r.Header.Get("x-tenant"), r.Header.Get("x-user"), served.Add(1))
	})
	logins := login.Config{
		Transport:        func(*x509.CertPool) http.RoundTripper { return &http.Transport{DisableKeepAlives: true} },
		Push:             func(string) {},
		RetireTicketKeys: func() {},
	}
	p.Gateway = proxytest.Start(t,
		proxytest.Config{
			Routes:  routes,
			Service: service,
			Env:     map[string]string{"PROVIDER": p.provider.URL},
			Plane:   plane,
			Log:     zerolog.New(&p.log),
		},
		errorpages.New,
		func(host *feature.Host) feature.Feature { return login.New(host, logins) },
		resourcemetadata.New,
		func(host *feature.Host) feature.Feature { return cache.New(host, 1<<20) },
		gather.New,
	)
	return p
}

func (p *platform) store(name, plan string, isSuspended bool) {
	rule, _ := routetable.NewStoredTenant(name, "1", plan, "")
	rule.Suspended = isSuspended
	p.tenants.Store(name, &live.Tenant{CompiledTenant: &rule})
}

func (p *platform) ByName(name string) *live.Tenant {
	found, _ := p.tenants.Load(name)
	tenant, _ := found.(*live.Tenant)
	return tenant
}

func (p *platform) ByAPIKey(sum [32]byte) *live.Tenant {
	for name, tenant := range p.tenants.Range {
		if sha256.Sum256(fmt.Append(nil, "key-", name)) == sum {
			return tenant.(*live.Tenant)
		}
	}
	return nil
}

func (*platform) IsRevoked([32]byte) bool { return false }

// token returns the header Authorization with a token of the user ann that has further claims.
func (p *platform) token(more claims) string {
	p.t.Helper()
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: []byte(oidctest.SharedSecret)}, nil)
	if err != nil {
		p.t.Fatal(err)
	}
	usual := claims{"iss": "https://id.test", "sub": "ann", "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.Signed(signer).Claims(usual).Claims(more).Serialize()
	if err != nil {
		p.t.Fatal(err)
	}
	return "Authorization: Bearer " + token
}

// expect sends a request, and checks its status and a part of its body.
func (p *platform) expect(status int, text, target string, headers ...string) proxytest.Response {
	p.t.Helper()
	got := p.Get(target, headers...)
	if got.Status != status || !strings.Contains(got.Body, text) {
		p.t.Errorf("%s: got %d %q, want %d with %q", target, got.Status, got.Body, status, text)
	}
	return got
}

func (p *platform) LabelOf(sum [32]byte) credentials.KeyLabel {
	if t := p.ByAPIKey(sum); t != nil {
		return credentials.KeyLabel{Tenant: t.Name}
	}
	return credentials.KeyLabel{}
}

// sharedSecret gives every route the secret of package oidctest.
type sharedSecret struct{}

func (sharedSecret) Keys(string) *auth.Keys   { return new(auth.Keys) }
func (sharedSecret) Users(string) *auth.Users { return new(auth.Users) }

func (sharedSecret) ProviderKeys(string, loginspec.Provider) *auth.Keys { return new(auth.Keys) }

func (sharedSecret) SharedSecret(string) *auth.Keys {
	keys := new(auth.Keys)
	keys.Set(auth.SharedSecret(oidctest.SharedSecret).KeySet())
	return keys
}
