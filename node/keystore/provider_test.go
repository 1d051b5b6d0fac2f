package keystore

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/pki"
)

func TestKeysComeOnlyFromTheProviderThatTheRouteDescribes(t *testing.T) {
	key := newSigner("1")
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const document = `{"issuer": "https://%s", "jwks_uri": "%s://%s/keys"}`
		switch r.URL.Path {
		case "/keys":
			w.Write(key.keySet())
		case "/.well-known/openid-configuration":
			fmt.Fprintf(w, document, r.Host, "https", r.Host)
		case "/internal":
			fmt.Fprintf(w, document, "id.test", "https", r.Host)
		case "/plain":
			fmt.Fprintf(w, document, r.Host, "http", r.Host)
		}
	}))
	defer server.Close()
	secrets := map[string][]byte{
		"company": pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}),
		"other":   pki.NewCA(t, "other").CertPEM(),
	}
	store := testStore(t, t.TempDir())
	store.UseSecrets(func(name string) ([]byte, uint64, bool) { return secrets[name], 1, secrets[name] != nil })
	const ca = "secret:company"
	for _, c := range []struct {
		method routetable.JWT
		want   string
	}{
		{routetable.JWT{JWKS: server.URL + "/keys", CA: ca}, ""},
		{routetable.JWT{JWKS: server.URL + "/keys"}, "x509"},
		{routetable.JWT{JWKS: server.URL + "/keys", CA: "secret:other"}, "x509"},
		{routetable.JWT{JWKS: server.URL + "/keys", CA: "secret:absent"}, "read CA"},
		{routetable.JWT{Issuer: server.URL, CA: ca}, ""},
		{routetable.JWT{Issuer: server.URL + "/", CA: ca}, "calls itself"},
		{routetable.JWT{Issuer: "https://id.test", DiscoveryURL: server.URL + "/internal", CA: ca}, ""},
		{routetable.JWT{Issuer: server.URL, DiscoveryURL: server.URL + "/plain", CA: ca}, "not an https:// URL"},
		{routetable.JWT{Issuer: server.URL, DiscoveryURL: server.URL + "/keys", CA: ca}, "not a discovery document"},
	} {
		c.method.Algorithms = []string{"EdDSA"}
		method := routetable.Auth{JWT: &c.method}
		keys := store.ProviderKeys(c.method.JWKS, c.method.Provider())
		store.refresh(t.Context(), store.sources[nameOf(method)])
		_, rule := ruleWith(t, method)
		why := strings.Join(store.MissingFor(rule), "")
		if err := verifies(keys, key); (err == nil) != (c.want == "") || !strings.Contains(why, c.want) {
			t.Errorf("%+v: got %v and the status %q, want %q", c.method, err, why, c.want)
		}
	}
}
