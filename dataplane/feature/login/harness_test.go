package login_test

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/login"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/test/proxytest"
)

// A site is a mesh with a provider that logs everybody in at once. The browser uses the node "a". The tests of
// test/e2e use real providers and browsers.
type site struct {
	*proxytest.Gateway
	t       testing.TB
	feature feature.Feature
	issuer  string
	routes  string
	browser *http.Client
	mesh    *proxytest.Mesh
	skew    atomic.Int64
	secrets map[string]string
	log     logBuffer

	losesReply atomic.Bool // the next node that is called does its work, and then fails

	mu                   sync.Mutex     // guards the provider's state, which follows
	claims               map[string]any // of ID tokens and introspections
	signsUserInfo        bool
	userInfo             map[string]any // the claims that only the UserInfo endpoint has
	metadata             map[string]any // further members of the discovery document
	refreshesLackIDToken bool
	failure              string         // the error of the token and introspection endpoints; "down" is status 503
	calls                map[string]int // by grant type, or by path

	// override may answer a request in place of the provider, and then returns true.
	override func(http.ResponseWriter, *http.Request) bool
	provider http.Handler
}

type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *logBuffer) has(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.text.String(), text)
}

// newSite serves routes, in which ISSUER is replaced with the provider's URL.
func newSite(tb testing.TB, routes string) *site {
	tb.Helper()
	s := &site{
		t: tb, claims: map[string]any{"sub": "ann", "email": "ann@example.com", "groups": []string{"staff"}},
		calls: map[string]int{}, userInfo: map[string]any{}, metadata: map[string]any{},
	}
	s.startProvider()
	s.secrets = map[string]string{
		"key": "-----BEGIN PRIVATE KEY-----\nAAAA\n", "users": "ann:$2y$04$" + strings.Repeat("a", 53), "client": "s3cret\r\n",
		"bound": auth.ClientSecret{Issuer: s.issuer, Secret: "s3cret"}.Encode(), "key-set": `{"keys": [{"kty": "oct", "k": "AAAA"}]}`,
	}
	s.mesh = &proxytest.Mesh{Intercept: func(to, _ string, deliver func() ([]byte, error)) ([]byte, error) {
		answer, err := deliver()
		if s.losesReply.Swap(false) {
			s.mesh.CutOff(to, true)
			return nil, io.ErrUnexpectedEOF
		}
		return answer, err
	}}
	s.setRoutes(routes)
	s.Gateway = s.addNode("a")
	s.feature = s.Feature("login")
	jar, _ := cookiejar.New(nil)
	s.browser = &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialLoopback}}
	return s
}

// dialLoopback lets a test use any host name.
func dialLoopback(ctx context.Context, network, address string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(address)
	return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
}

// addNode adds a node to the mesh, which gives it the cookie keys of the other nodes.
func (s *site) addNode(name string) *proxytest.Gateway {
	s.t.Helper()
	cfg := login.Config{
		Transport: func(roots *x509.CertPool) http.RoundTripper {
			return &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}}
		},
		SharesKeys: true, Push: func(string) {}, RetireTicketKeys: func() {},
		Secret: func(name string) ([]byte, string, bool) { return []byte(s.secrets[name]), "", s.secrets[name] != "" },
	}
	service := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "user=%s. groups=%s. authorization=%s. cookies=%s. uri=%s.",
			r.Header.Get("x-user"), r.Header.Get("x-groups"), r.Header.Get("authorization"), r.Header.Get("cookie"), r.RequestURI)
	})
	plane := dataplane.Config{Node: name, TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}
	return proxytest.Start(s.t, proxytest.Config{
		Routes: s.routes, Service: service, Now: s.now, Mesh: s.mesh, Plane: plane, Log: zerolog.New(&s.log),
	}, func(host *feature.Host) feature.Feature { return login.New(host, cfg) })
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) now() time.Time { return time.Now().Add(time.Duration(s.skew.Load())) }

func (s *site) pass(d time.Duration) { s.skew.Add(int64(d)) }

func (s *site) setRoutes(routes string) {
	s.routes = `upstreams: [{name: up, endpoints: ["${SERVICE}"]}]` + "\n" + strings.ReplaceAll(routes, "ISSUER", `"`+s.issuer+`"`)
}

func (s *site) apply(routes string) {
	s.t.Helper()
	s.setRoutes(routes)
	s.Apply(s.routes)
}

// set changes a claim at the provider.
func (s *site) set(claim string, value any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims[claim] = value
}

// change changes the state of the provider.
func (s *site) change(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *site) fail(how string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = how
}

// answer makes the provider answer the requests for a path with a fixed response.
func (s *site) answer(path string, status int, body string) {
	s.change(func() {
		s.override = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == path {
				w.WriteHeader(status)
				fmt.Fprint(w, body)
			}
			return r.URL.Path == path
		}
	})
}

func (s *site) expectCalls(kind string, want int) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[kind] != want {
		s.t.Errorf("the provider saw %d calls for %s, want %d", s.calls[kind], kind, want)
	}
}

func (s *site) startProvider() {
	public, private, _ := ed25519.GenerateKey(nil)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: private}, nil)
	s.check(err)
	sign := func(claims map[string]any) string {
		payload, _ := json.Marshal(claims)
		signed, _ := signer.Sign(payload)
		token, _ := signed.CompactSerialize()
		return token
	}
	s.provider = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.calls[r.URL.Path]++
		s.calls[r.FormValue("grant_type")]++
		w.Header().Set("Content-Type", "application/json")
		reply, claims := json.NewEncoder(w).Encode, maps.Clone(s.claims)
		switch {
		case s.override != nil && s.override(w, r):
		case r.URL.Path == "/.well-known/openid-configuration":
			document := map[string]any{
				"issuer": s.issuer, "authorization_endpoint": s.issuer + "/auth", "token_endpoint": s.issuer + "/token", "jwks_uri": s.issuer + "/keys",
				"introspection_endpoint": s.issuer + "/introspect", "userinfo_endpoint": s.issuer + "/userinfo",
				"id_token_signing_alg_values_supported": []string{"EdDSA"},
			}
			maps.Copy(document, s.metadata)
			_ = reply(document)
		case r.URL.Path == "/keys":
			_ = reply(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: public}}})
		case r.URL.Path == "/auth": // the code is the nonce
			http.Redirect(w, r, r.FormValue("redirect_uri")+"?"+url.Values{"state": {r.FormValue("state")}, "code": {r.FormValue("nonce")}}.Encode(), http.StatusFound)
		case s.failure == "down":
			w.WriteHeader(http.StatusServiceUnavailable)
		case s.failure != "":
			w.WriteHeader(http.StatusBadRequest)
			_ = reply(map[string]string{"error": s.failure})
		case r.URL.Path == "/introspect":
			claims["active"] = r.FormValue("token") == "good"
			_ = reply(claims)
		case r.URL.Path == "/userinfo" && s.signsUserInfo:
			maps.Copy(claims, s.userInfo)
			w.Header().Set("Content-Type", "application/jwt; charset=utf-8")
			fmt.Fprint(w, sign(claims))
		case r.URL.Path == "/userinfo":
			maps.Copy(claims, s.userInfo)
			_ = reply(claims)
		case r.FormValue("grant_type") == "refresh_token" && s.refreshesLackIDToken:
			_ = reply(map[string]any{"access_token": "a", "expires_in": 300})
		case r.URL.Path == "/token":
			maps.Copy(claims, map[string]any{"iss": s.issuer, "aud": "wiki", "exp": s.now().Add(time.Hour).Unix(), "nonce": r.FormValue("code")})
			_ = reply(map[string]any{"access_token": fmt.Sprint("a", s.calls["/token"]), "refresh_token": "r", "expires_in": 300, "id_token": sign(claims)})
		default:
			http.Error(w, "internal page", http.StatusNotFound)
		}
	})
	provider := httptest.NewServer(s.provider)
	s.issuer = provider.URL
	s.t.Cleanup(provider.Close)
}

// expect is send for a GET request.
func (s *site) expect(path string, status int, text string, fields ...string) {
	s.t.Helper()
	s.send(http.MethodGet, path, status, text, fields...)
}

// send sends a request with the browser's cookies and with headers as pairs of name and value. target is a path or a
// URL. It returns the last response.
func (s *site) send(method, target string, status int, text string, fields ...string) proxytest.Response {
	s.t.Helper()
	if strings.HasPrefix(target, "/") {
		target = s.URL + target
	}
	request, err := http.NewRequestWithContext(s.t.Context(), method, target, nil)
	s.check(err)
	for i := 0; i < len(fields); i += 2 {
		request.Header.Set(fields[i], fields[i+1])
	}
	request.Host = request.Header.Get("Host")
	response, err := s.browser.Do(request)
	s.check(err)
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != status || !strings.Contains(string(body), text) {
		s.t.Errorf("%.200s: got %d %.2000s, want %d with %.200q", target, response.StatusCode, body, status, text)
	}
	return proxytest.Response{Status: response.StatusCode, Header: response.Header, Body: string(body)}
}

// step opens a page, which must redirect, and returns the location without following it.
func (s *site) step(target string) string {
	s.t.Helper()
	s.browser.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	defer func() { s.browser.CheckRedirect = nil }()
	return s.send(http.MethodGet, target, http.StatusFound, "", "Accept", "text/html").Header.Get("Location")
}

// open is expect for a page that a user opens.
func (s *site) open(path string, status int, text string) {
	s.t.Helper()
	s.expect(path, status, text, "Accept", "text/html")
}

func (s *site) cookies() []*http.Cookie {
	u, _ := url.Parse(s.URL)
	return s.browser.Jar.Cookies(u)
}

// logOut makes the call of the admin API.
func (s *site) logOut(body string) {
	s.t.Helper()
	_, err := s.Admin("login", "POST /logout", json.RawMessage(body))
	s.check(err)
}

func (s *site) missing() string { return s.feature.Missing(s.Table.CompiledRoutes()[0]) }

func (s *site) problems() string { return strings.Join(s.feature.Problems(), "\n") }

func (s *site) forgetCookies() { s.browser.Jar, _ = cookiejar.New(nil) }
