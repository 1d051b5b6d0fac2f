package certificates

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/meshgw/meshgw/node/certificates/issuance"
	"github.com/meshgw/meshgw/node/settings"
)

// bindingAuthority opens accounts, each with a binding of its own, and refuses all orders.
type bindingAuthority struct {
	url         string
	renewalInfo string            // of the directory; empty = it has none
	profiles    map[string]string // of the directory
	unknown     *acme.Problem     // the answer to an order that replaces a certificate; nil = it is refused like others

	mu       sync.Mutex // guards the fields below
	accounts map[string]string
	bindings int    // used ones; only the first is accepted
	order    string // the last one
}

func startBindingAuthority(t *testing.T) *bindingAuthority {
	t.Helper()
	a := &bindingAuthority{accounts: map[string]string{}}
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	a.url = server.URL
	return a
}

func (a *bindingAuthority) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	reply := func(status int, answer map[string]any) {
		w.Header().Set("Replay-Nonce", strconv.FormatInt(time.Now().UnixNano(), 36))
		w.Header().Set("Content-Type", "application/json")
		if status >= http.StatusBadRequest {
			w.Header().Set("Content-Type", "application/problem+json")
		}
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(answer)
	}
	if r.Method != http.MethodPost {
		directory := map[string]any{"newNonce": a.url + "/nonce", "newAccount": a.url + "/account", "newOrder": a.url + "/order"}
		if a.profiles != nil {
			directory["meta"] = map[string]any{"profiles": a.profiles}
		}
		if a.renewalInfo != "" {
			directory["renewalInfo"] = a.renewalInfo
		}
		reply(http.StatusOK, directory)
		return
	}
	var body struct{ Protected, Payload string }
	_ = json.NewDecoder(r.Body).Decode(&body)
	head, _ := base64.RawURLEncoding.DecodeString(body.Protected)
	payload, _ := base64.RawURLEncoding.DecodeString(body.Payload)
	if r.URL.Path == "/order" {
		a.order = string(payload)
		if a.unknown != nil && strings.Contains(a.order, `"replaces"`) {
			reply(a.unknown.Status, map[string]any{"type": a.unknown.Type})
			return
		}
		reply(http.StatusForbidden, map[string]any{"type": "urn:ietf:params:acme:error:rejectedIdentifier"})
		return
	}
	var signer struct{ JWK json.RawMessage }
	var account struct {
		OnlyReturnExisting     bool
		ExternalAccountBinding json.RawMessage
	}
	_, _ = json.Unmarshal(head, &signer), json.Unmarshal(payload, &account)
	key := string(signer.JWK)
	switch {
	case a.accounts[key] != "":
	case account.OnlyReturnExisting:
		reply(http.StatusBadRequest, map[string]any{"type": "urn:ietf:params:acme:error:accountDoesNotExist"})
		return
	default:
		a.bindings++
		if a.bindings > 1 || account.ExternalAccountBinding == nil {
			reply(http.StatusForbidden, map[string]any{"type": "urn:ietf:params:acme:error:unauthorized", "detail": "unknown binding"})
			return
		}
		a.accounts[key] = a.url + "/account/1"
	}
	w.Header().Set("Location", a.accounts[key])
	reply(http.StatusOK, map[string]any{"status": "valid"})
}

// node returns the authority as a node sees it.
func (a *bindingAuthority) node(t *testing.T, opens bool) *authority {
	t.Helper()
	node, err := newAuthority(settings.ACME{Directory: a.url, KeyID: "kid", MACKey: "c2VjcmV0"}, "test", nil)
	if err != nil {
		t.Fatal(err)
	}
	node.opens = func() bool { return opens }
	return node
}

func accountKey(t *testing.T) string {
	t.Helper()
	key, err := newKey()
	if err != nil {
		t.Fatal(err)
	}
	encoded, err := encodeKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

func TestAnAccountBindingIsUsedOnceForTheMesh(t *testing.T) {
	a, key := startBindingAuthority(t), accountKey(t)
	var orders sync.WaitGroup
	order := func(node *authority) {
		_, _, err := node.order(t.Context(), key, "shop.example", nil)
		if err == nil || !strings.Contains(err.Error(), "rejectedIdentifier") {
			t.Errorf("the order does not come to the authority: %v", err)
		}
	}
	orders.Go(func() { order(a.node(t, false)) })
	orders.Go(func() { order(a.node(t, true)) })
	orders.Wait()
	order(a.node(t, true)) // after a restart
	if a.bindings != 1 {
		t.Errorf("the binding was used %d times", a.bindings)
	}
}

// issuedLeaf returns a certificate that a renewal can refer to.
func issuedLeaf(t *testing.T) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode([]byte(selfSigned(t, "shop.example").Chain))
	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	leaf.AuthorityKeyId = []byte{1}
	return leaf
}

func TestARenewalIsOrderedAgainIfTheCADoesNotKnowTheReplacedCertificate(t *testing.T) {
	for _, unknown := range []acme.Problem{
		{Type: acme.ProblemTypeMalformed, Status: http.StatusBadRequest},
		{Type: acme.ProblemTypeUnauthorized, Status: http.StatusForbidden},
		{Type: acme.ProblemTypeServerInternal, Status: http.StatusInternalServerError},
	} {
		a := startBindingAuthority(t)
		a.renewalInfo = "http://127.0.0.1/info"
		a.unknown = &unknown
		_, _, err := a.node(t, true).order(t.Context(), accountKey(t), "shop.example", issuedLeaf(t))
		if err == nil || !strings.Contains(err.Error(), "rejectedIdentifier") {
			t.Errorf("after %s, the CA got no plain order: %v", unknown.Type, err)
		}
	}
}

func TestACertificateIsReplacedOnlyWhereTheDirectoryHasRenewalInfo(t *testing.T) {
	key := accountKey(t)
	leaf := issuedLeaf(t)
	for _, info := range []string{"", "http://127.0.0.1/info"} {
		a := startBindingAuthority(t) // acmez remembers the directory of each URL
		a.renewalInfo = info
		if _, _, err := a.node(t, true).order(t.Context(), key, "shop.example", leaf); err == nil {
			t.Error("the order was not refused")
		}
		if replaces := strings.Contains(a.order, `"replaces"`); replaces != (info != "") {
			t.Errorf("with renewalInfo %q the order is %s", info, a.order)
		}
	}
}

func TestAnOutageIsNoRefusal(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "<html>", http.StatusBadGateway) }))
	defer server.Close()
	_, retry, err := (&bindingAuthority{url: server.URL}).node(t, true).order(t.Context(), accountKey(t), "shop.example", nil)
	nonces := acme.Problem{Type: acme.ProblemTypeBadNonce, Status: http.StatusBadRequest}
	for _, err := range []error{err, nonces} {
		if f := failureOf(err, "shop.example", retry); err == nil || f.Refused {
			t.Errorf("%v: got %+v", err, f)
		}
	}
}

func TestTheProfileOfAnOrder(t *testing.T) {
	key := accountKey(t)
	all := map[string]string{"classic": "90 days", "shortlived": "6 days"}
	for _, tt := range []struct {
		offered      map[string]string
		wanted, name string
		want         string // of the order, or of the error
	}{
		{all, "", "shop.example", ""},
		{all, "shortlived", "shop.example", `"profile":"shortlived"`},
		{all, "", "203.0.113.7", `"profile":"shortlived"`},
		{all, "classic", "203.0.113.7", `"profile":"classic"`},
		{nil, "", "203.0.113.7", ""},
		{all, "tlsserver", "shop.example", `no profile "tlsserver", only classic, shortlived`},
		{nil, "classic", "shop.example", "offers no profiles"},
	} {
		a := startBindingAuthority(t)
		a.profiles = tt.offered
		node := a.node(t, true)
		node.profile = tt.wanted
		_, _, err := node.order(t.Context(), key, tt.name, nil)
		got := a.order
		if got == "" {
			got = err.Error()
		}
		if !strings.Contains(got, tt.want) || (strings.Contains(got, `"profile"`) && tt.want == "") {
			t.Errorf("%s with profile %q of %v: got %s, want %s", tt.name, tt.wanted, tt.offered, got, tt.want)
		}
	}
}

func TestWhatAnAuthorityAsksForIsAHint(t *testing.T) {
	for _, tt := range []struct {
		status int
		asked  string
		poll   string        // what acmez gets
		until  time.Duration // what the next order gets; 0 = nothing
	}{
		{http.StatusOK, "", "", 0},
		{http.StatusOK, "3", "3", 0},
		{http.StatusOK, "0", "1", 0},
		{http.StatusOK, "86400", "10", 0},
		{http.StatusOK, time.Now().Add(time.Hour).UTC().Format(http.TimeFormat), "10", 0},
		{http.StatusOK, "soon", "", 0},
		{http.StatusServiceUnavailable, "60", "60", time.Minute},
		{http.StatusServiceUnavailable, "604800", "604800", time.Hour},
		{http.StatusTooManyRequests, "86400", "86400", 24 * time.Hour},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if tt.asked != "" {
				w.Header().Set("Retry-After", tt.asked)
			}
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(tt.status)
		}))
		waits := &retryAfter{RoundTripper: http.DefaultTransport}
		request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, server.URL, nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := waits.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		server.Close()
		got := time.Duration(0)
		if at := waits.time(); !at.IsZero() {
			got = time.Until(at).Round(10 * time.Second)
		}
		if response.Header.Get("Retry-After") != tt.poll || got != tt.until {
			t.Errorf("%d with %q: polls after %q, orders after %v", tt.status, tt.asked, response.Header.Get("Retry-After"), got)
		}
	}
}

// order is like orderWith, with all solvers of a.
func (a *authority) order(ctx context.Context, key, name string, previous *x509.Certificate) (c issuance.Certificate, retry time.Time, err error) {
	return a.orderWith(ctx, a.solvers, key, name, previous)
}
