package boundsecret_test

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/boundsecret"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

const credential = "sk-outside"

// secret is the only secret of a mesh.
type secret struct {
	mu      sync.Mutex
	content []byte
	version uint64
}

func (s *secret) find(string) ([]byte, uint64, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.content, s.version, s.content != nil
}

func (s *secret) put(t *testing.T, file string, allowCustomTLS bool, origins ...string) *secret {
	t.Helper()
	content, err := boundsecret.Bind([]byte(file), origins, allowCustomTLS)
	if err != nil {
		t.Fatal(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.content = content
	s.version++
	return s
}

func load(t *testing.T, s *secret, url string, tls *routetable.UpstreamTLS) (string, error) {
	t.Helper()
	table, problems := routetable.Compile(&routetable.Spec{Upstreams: []routetable.Upstream{{
		Name: "u", Endpoints: []routetable.Endpoint{{URL: url}}, TLS: tls, Credentials: &routetable.UpstreamCredentials{Header: "x-api-key", Secret: "secret:key"},
	}}})
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	u := table.CompiledUpstream("u")
	return boundsecret.Load(s.find, u, u.Endpoints...)
}

func TestOnlyTheOriginsOfASecretGetIt(t *testing.T) {
	s := new(secret).put(t, credential, false, "HTTPS://API.example.com/", "http://[::1]:8000")
	for url, isAllowed := range map[string]bool{
		"https://api.example.com": true, "https://Api.Example.com:443/v1": true, "http://[::1]:8000": true,
		"http://api.example.com": false, "http://api.example.com:443": false, "https://api.example.com:8443": false,
		"https://api.example.com.other.test": false, "https://example.com": false, "unix:/run/app.sock": false,
	} {
		got, err := load(t, s, url, nil)
		if (got == credential) != isAllowed || (err == nil) != isAllowed || strings.Contains(fmt.Sprint(err), credential) {
			t.Errorf("%s: got %q and the error %v, want allowed: %v", url, got, err, isAllowed)
		}
	}
}

func TestAnUpstreamChangesTheVerificationOnlyIfTheSecretAllowsIt(t *testing.T) {
	const origin = "https://api.example.com"
	for key, tls := range map[string]*routetable.UpstreamTLS{
		"ca": {CA: "secret:ca"}, "server_name": {ServerName: "other.test"},
		"subject_alt_names": {SubjectAltNames: &[]string{"other.test"}}, "insecure_skip_verify": {InsecureSkipVerify: true},
	} {
		if _, err := load(t, new(secret).put(t, credential, false, origin), origin, tls); !strings.Contains(fmt.Sprint(err), "tls."+key) {
			t.Errorf("%s: got the error %v, want one that names the key", key, err)
		}
		if _, err := load(t, new(secret).put(t, credential, true, origin), origin, tls); err != nil {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestOtherSecretsAreNoCredentials(t *testing.T) {
	const origin = "https://api.example.com"
	for _, content := range []string{
		credential, auth.ClientSecret{Issuer: origin, Secret: credential}.Encode(), `{"origins":["` + origin + `"],"credential":"` + credential + `\r\nx: y"}`,
	} {
		if got, err := load(t, &secret{content: []byte(content)}, origin, nil); err == nil || strings.Contains(err.Error(), credential) {
			t.Errorf("%s: got %q and the error %v", content, got, err)
		}
	}
}

func TestALoginCannotSendABoundSecretToItsProvider(t *testing.T) {
	if got, err := auth.DecodeClientSecret(new(secret).put(t, credential, false, "https://api.example.com").content); err == nil {
		t.Errorf("got the client secret %+v", got)
	}
}

func TestACredentialIsReadHoweverItWasSaved(t *testing.T) {
	const origin = "https://api.example.com"
	for _, file := range []string{"key", "key\n", " key\r\n\r\n", "\uFEFFkey\r\n", "\xff\xfek\x00e\x00y\x00\r\x00\n\x00"} {
		if got, err := load(t, new(secret).put(t, file, false, origin), origin, nil); got != "key" {
			t.Errorf("%q: got %q and the error %v", file, got, err)
		}
	}
}

func TestBindRejectsBadInput(t *testing.T) {
	for _, origin := range []string{"", "api.example.com", "ftp://a", "https://a/v1", "https://a?q", "https://u:p@a", "https://a:0", "https://a:70000", "https://*.a"} {
		if _, err := boundsecret.Bind([]byte(credential), []string{origin}, false); err == nil {
			t.Errorf("the origin %q was accepted", origin)
		}
	}
	for _, file := range []string{"", "\n", "two\nlines", strings.Repeat("k", 9000)} {
		if _, err := boundsecret.Bind([]byte(file), []string{"https://a"}, false); err == nil {
			t.Errorf("the file %.20q was accepted", file)
		}
	}
}

func echoHeaders(w http.ResponseWriter, r *http.Request) {
	_, _ = fmt.Fprint(w, r.Host, r.Header["Authorization"], r.Header["X-Api-Key"])
}

// startGateway starts a gateway whose tenants have the key "plain", and the key "old" with its scheme.
func startGateway(t *testing.T, s *secret, upstream string) *proxytest.Gateway {
	t.Helper()
	const routes = `
tenants: [{name: acme, identify: {api_key_sha256: ["%x", "%x"]}}]
upstreams: [{name: api, %s}]
routes: [{name: api, upstream: api, auth: [{api_key: {}}, {api_key: {header: Authorization}}]}]`
	text := fmt.Sprintf(routes, sha256.Sum256([]byte("plain")), sha256.Sum256([]byte("Bearer old")), upstream)
	return proxytest.Start(t, proxytest.Config{Routes: text, Plane: dataplane.Config{Secrets: s.find}})
}

func startService(t *testing.T) *httptest.Server {
	t.Helper()
	service := httptest.NewServer(http.HandlerFunc(echoHeaders))
	t.Cleanup(service.Close)
	return service
}

func withCredentials(url string) string {
	return fmt.Sprintf(`endpoints: [%q], credentials: {header: Authorization, prefix: "Bearer ", secret: "secret:key"}`, url)
}

func TestTheUpstreamGetsItsCredentialInPlaceOfTheClientsKey(t *testing.T) {
	service := startService(t)
	gateway := startGateway(t, new(secret).put(t, credential, false, service.URL), withCredentials(service.URL))
	want := service.Listener.Addr().String() + "[Bearer " + credential + "] []"
	for _, key := range []string{"X-Api-Key: plain", "Authorization: Bearer plain", "Authorization: bearer plain", "Authorization: plain", "Authorization: Bearer old"} {
		if got := gateway.Get("/", key, "Host: other.test"); got.Body != want {
			t.Errorf("%s: got %d %s, want %s", key, got.Status, got.Body, want)
		}
	}
	for _, key := range []string{"X-Api-Key: Bearer plain", "Authorization: Bearer wrong", "Authorization: Basic plain", "Authorization: old"} {
		if got := gateway.Get("/", key).Status; got != http.StatusUnauthorized {
			t.Errorf("%s: got %d, want 401", key, got)
		}
	}
}

func TestTheUpstreamFollowsItsSecret(t *testing.T) {
	service := startService(t)
	s := new(secret)
	gateway := startGateway(t, s, withCredentials(service.URL))
	get := func() proxytest.Response { return gateway.Get("/", "X-Api-Key: plain") }
	if got := get(); got.Status != http.StatusServiceUnavailable {
		t.Errorf("got %d %s without the secret, want 503", got.Status, got.Body)
	}
	for _, key := range []string{"first", "second"} {
		s.put(t, key, false, service.URL)
		gateway.Server.RefreshEndpoints()
		poll.Until(t, "the service gets the "+key+" key", func() bool { return strings.Contains(get().Body, "Bearer "+key) })
	}
	s.put(t, "third", false, "https://api.example.com")
	gateway.Server.RefreshEndpoints()
	poll.Until(t, "an endpoint outside the origins gets no requests", func() bool { return get().Status == http.StatusServiceUnavailable })
}

func TestClientsDoNotGetHeadersThatRepeatTheCredential(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Authorization", r.Header.Get("Authorization"))
		w.Header().Set("Link", "</next?key="+strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")+">")
		w.Header().Set("X-Other", "a test")
	}))
	t.Cleanup(service.Close)
	for key, keepsLink := range map[string]bool{"sk-long-enough-to-be-distinct": false, "test": true} {
		gateway := startGateway(t, new(secret).put(t, key, false, service.URL), withCredentials(service.URL))
		for _, request := range []*http.Request{
			gateway.NewRequest(http.MethodGet, "/", nil, "X-Api-Key: plain"),
			gateway.NewRequest(http.MethodPost, "/", strings.NewReader(strings.Repeat("x", 100_000)), "X-Api-Key: plain", "Expect: 100-continue"),
		} {
			got, err := gateway.Do(request)
			if err != nil || got.Header.Get("Authorization") != "" || (got.Header.Get("Link") != "") != keepsLink || got.Header.Get("X-Other") == "" {
				t.Errorf("%s with the key %s: got %v and the error %v", request.Method, key, got.Header, err)
			}
		}
	}
}

func TestClientsDoNotGetTheCredentialInAnError(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		if r.URL.Path == "/chunked" {
			http.NewResponseController(w).Flush()
		}
		fmt.Fprintf(w, "%s is suspended", r.Header.Get("Authorization"))
	}))
	t.Cleanup(service.Close)
	gateway := startGateway(t, new(secret).put(t, "sk-123456789", false, service.URL), withCredentials(service.URL))
	for _, path := range []string{"/", "/chunked"} {
		got := gateway.Get(path, "X-Api-Key: plain")
		if got.Status != http.StatusForbidden || got.Body != "Bearer ************ is suspended" {
			t.Errorf("%s: got %d %q", path, got.Status, got.Body)
		}
	}
}

func TestEachEndpointCanGetItsOwnHost(t *testing.T) {
	first, second := startService(t), startService(t)
	gateway := startGateway(t, new(secret), fmt.Sprintf("endpoints: [%q, %q], host_header: endpoint, balance: {policy: round_robin}", first.URL, second.URL))
	got := gateway.Get("/", "X-Api-Key: plain").Body + gateway.Get("/", "X-Api-Key: plain").Body
	for _, service := range []*httptest.Server{first, second} {
		if want := service.Listener.Addr().String() + "[] [plain]"; !strings.Contains(got, want) {
			t.Errorf("the services got %s, want %s", got, want)
		}
	}
}
