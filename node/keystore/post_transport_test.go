package keystore_test

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/node/keystore"
)

func TestTheTransportForLoginProvidersReachesNoBlockedAddress(t *testing.T) {
	serve := func(h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return server.URL
	}
	blocked := serve(func(http.ResponseWriter, *http.Request) { t.Error("the blocked server got a request") })
	client := &http.Client{Transport: keystore.NewTransport(func(to netip.AddrPort) bool {
		return strings.HasSuffix(blocked, to.String()) || !to.Addr().Is4()
	})}
	for address, isAllowed := range map[string]bool{
		serve(func(http.ResponseWriter, *http.Request) {}): true,
		blocked: false,
		strings.Replace(blocked, "127.0.0.1", "localhost", 1):                        false,
		serve(http.RedirectHandler(blocked, http.StatusTemporaryRedirect).ServeHTTP): false,
	} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, address, nil)
		if err != nil {
			t.Fatal(err)
		}
		response, err := client.Do(request)
		if err == nil {
			response.Body.Close()
		}
		if (err == nil) != isAllowed || (err != nil && !strings.Contains(err.Error(), "address not allowed")) {
			t.Errorf("%s: got the error %v, want allowed=%v", address, err, isAllowed)
		}
	}
}
