package tenants_test

import (
	"net/http"
	"testing"
)

func TestAClientOfThePreviousReleaseCannotExportAKeyWithoutItsScopes(t *testing.T) {
	t.Parallel()
	p := startPlatform(t, 1)
	wantStatus := func(userAgent string, want int) {
		t.Helper()
		url := p.nodes[0].Admin.Base() + "/v1/tenant-export"
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		request.Header.Set("Authorization", "Bearer tenants-0123456789abcdef")
		request.Header.Set("User-Agent", userAgent)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s got the status %d, want %d", userAgent, response.StatusCode, want)
		}
	}
	const previousRelease = "Go-http-client/1.1"
	p.signUp("acme", "pro")
	wantStatus(previousRelease, http.StatusOK)

	p.run("tenants", "tenant key create acme --scopes orders:read")
	wantStatus(previousRelease, http.StatusConflict)
	wantStatus("curl/8.0", http.StatusOK)
	p.run("tenants", "tenant export", `"scopes":["orders:read"]`)
}
