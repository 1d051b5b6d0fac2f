package admit_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/test/pki"
)

// method is a method of authentication with its credentials. A credential is a header line, or a query parameter.
type method struct {
	name, config   string
	valid, invalid string
	isChecked      bool // services get the credential only if it is verified
}

func (m *method) credentials() []string { return []string{m.valid, m.invalid, ""} }

// allMethods returns every method, and each place from which api_key can read.
func allMethods(t *testing.T) []*method {
	t.Helper()
	p := &platform{t: t}
	password := func(text string) string {
		return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(text))
	}
	certificate := base64.StdEncoding.EncodeToString(pki.NewCA(t, "clients").Issue("ann", 1).Cert.Raw)
	const provider = `issuer: "${PROVIDER}", client_id: site`
	return []*method{
		{"key", `api_key: {}`, "X-Api-Key: first-key", "X-Api-Key: forged", true},
		{"query", `api_key: {header: x-key, query: key, pass_query: true}`, "key=second-key", "key=invented", true},
		{"bearer", `api_key: {header: authorization}`, "Authorization: Bearer third-key", "Authorization: Key", true},
		{"jwt", `jwt: {` + signed + `}`, p.token(nil), p.token(claims{"exp": 1}), true},
		{"jwt2", `jwt: {secret: /shared, issuer: other, algorithms: HS256}`, p.token(claims{"iss": "other"}), "Authorization: JWT a.b.c", true},
		{"basic", `basic: {file: /users}`, password("ann:apple"), password("ann:pear"), true},
		{"introspect", `introspect: {` + provider + `, client_secret: s, audience: site}`, "Authorization: Bearer opaque-ann", "Authorization: Bearer opaque-eve", true},
		{"forward", `forward: {url: "SERVER/auth"}`, "X-Session: open", "X-Session: ended", false},
		{"mtls", `mtls: {}`, "Client-Cert: :" + certificate + ":", "Client-Cert: :broken:", false},
		{"login", `login: {` + provider + `, anyone: true}`, "", "", false}, // the cookies come from the gateway
	}
}

func TestNoPairOfMethodsPassesAnUnverifiedCredential(t *testing.T) {
	methods := allMethods(t)
	p := startPairs(t, methods)
	login := methods[len(methods)-1]
	login.valid, _ = p.logIn("/any/login/key")
	login.invalid = strings.ReplaceAll(login.valid, "=", "=x")
	eachPair(methods, func(satisfy string, first, second *method) {
		for _, a := range first.credentials() {
			for _, b := range second.credentials() {
				p.checkPair(satisfy, [2]*method{first, second}, [2]string{a, b})
			}
		}
	})
}

func eachPair(methods []*method, visit func(satisfy string, first, second *method)) {
	for _, first := range methods {
		for _, second := range methods {
			if first != second {
				visit("any", first, second)
				visit("all", first, second)
			}
		}
	}
}

// checkPair sends a credential for each of two methods, and checks the status and what the service gets.
func (p *platform) checkPair(satisfy string, methods [2]*method, sent [2]string) {
	p.t.Helper()
	target := fmt.Sprintf("/%s/%s/%s", satisfy, methods[0].name, methods[1].name)
	var headers []string
	for _, credential := range sent {
		if strings.Contains(credential, ": ") {
			headers = append(headers, credential)
		} else if credential != "" {
			target += "?" + credential
		}
	}
	// No method accepts one of two Authorization headers.
	isAmbiguous := strings.HasPrefix(sent[0], "Authorization") && strings.HasPrefix(sent[1], "Authorization")
	isAccepted := func(i int) bool { return sent[i] == methods[i].valid && !isAmbiguous }
	isAdmitted := isAccepted(0) || isAccepted(1)
	if satisfy == "all" {
		isAdmitted = isAccepted(0) && isAccepted(1)
	}
	want := http.StatusUnauthorized
	if isAdmitted {
		want = http.StatusOK
	}
	got := p.Get(target, headers...)
	if got.Status != want {
		p.t.Errorf("%s with %.40q: got %d %s, want %d", target, sent, got.Status, got.Body, want)
	}
	for i, credential := range sent {
		if !isAdmitted || !methods[i].isChecked || credential == "" {
			continue
		}
		if isPassed := strings.Contains(got.Body, credential); isPassed != isAccepted(i) {
			p.t.Errorf("%s with %.40q: the service got %q: %t, want %t", target, sent, credential, isPassed, isAccepted(i))
		}
	}
}

// startPairs serves a route for each pair of methods. Its service responds with the request's target and headers.
func startPairs(t *testing.T, methods []*method) *platform {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/auth" && r.Header.Get("X-Session") != "open" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprintln(w, r.RequestURI)
		_ = r.Header.Write(w) // the test notices a short response
	}))
	t.Cleanup(server.Close)
	var routes strings.Builder
	hash := func(key string) [32]byte { return sha256.Sum256([]byte(key)) }
	fmt.Fprintf(&routes, `
tenants: [{name: shop, identify: {api_key_sha256: ["%x", "%x", "%x"]}}]
upstreams: [{name: echo, endpoints: [SERVER]}]
routes:
`, hash("first-key"), hash("second-key"), hash("third-key"))
	eachPair(methods, func(satisfy string, first, second *method) {
		const route = "  - {name: %s-%s-%s, match: {path: /%[1]s/%[2]s/%[3]s}, upstream: echo, satisfy: %[1]s, auth: [{%[4]s}, {%[5]s}]}\n"
		fmt.Fprintf(&routes, route, satisfy, first.name, second.name, first.config, second.config)
	})
	return startPlatform(t, strings.ReplaceAll(routes.String(), "SERVER", server.URL), func(_ *platform, c *dataplane.Config) {
		c.Credentials = withUsers{users: annWithPassword(t, "apple")}
		c.TrustedProxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		c.ForwardedCert = "client-cert"
	})
}

// withUsers gives every route the same password file.
type withUsers struct {
	sharedSecret
	users *auth.Users
}

func (c withUsers) Users(string) *auth.Users { return c.users }

func annWithPassword(t *testing.T, password string) *auth.Users {
	t.Helper()
	hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	passwords, err := auth.ParsePasswords(fmt.Appendf(nil, "ann:%s\n", hash))
	if err != nil {
		t.Fatal(err)
	}
	users := new(auth.Users)
	users.Set(passwords, [32]byte{})
	return users
}

func TestAnAuthServiceIsNotAskedAboutSeveralAuthorizationHeaders(t *testing.T) {
	t.Parallel()
	p := startPairs(t, allMethods(t))
	for _, target := range []string{"/any/forward/key", "/any/key/forward", "/all/key/forward"} {
		headers := []string{"X-Session: open", "X-Api-Key: first-key", "Authorization: Bearer checked"}
		if got := p.Get(target, headers...); got.Status != http.StatusOK {
			t.Errorf("%s with one header: got %d %s, want 200", target, got.Status, got.Body)
		}
		if got := p.Get(target, append(headers, "Authorization: Bearer forged")...); got.Status != http.StatusBadRequest {
			t.Errorf("%s with two headers: got %d %s, want 400", target, got.Status, got.Body)
		}
	}
}
