package certificates

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestA429ThatIsAWebPageIsAnOutage(t *testing.T) {
	t.Parallel()
	for contentType, isOutage := range map[string]bool{"text/html": true, "application/problem+json": false} {
		ca := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", contentType)
			w.Header().Set("Retry-After", "86400")
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		t.Cleanup(ca.Close)
		transport := &retryAfter{RoundTripper: ca.Client().Transport}
		response, err := (&http.Client{Transport: transport}).Get(ca.URL)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		got := failureOf(transport.explain(errors.New("HTTP 429")), "shop.example.com", transport.time())
		if got.Refused == isOutage || (time.Until(got.Retry) <= maxBusy) != isOutage {
			t.Errorf("%s: got %+v", contentType, got)
		}
	}
}
