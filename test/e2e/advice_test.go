package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// sendFrom sends ten requests per second in the name of a client, until the test ends.
func sendFrom(t *testing.T, client, url string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("X-Forwarded-For", client)
	var sender sync.WaitGroup
	t.Cleanup(sender.Wait)
	sender.Go(func() {
		for t.Context().Err() == nil {
			if response, err := http.DefaultClient.Do(request); err == nil {
				response.Body.Close()
			}
			time.Sleep(100 * time.Millisecond)
		}
	})
}

func TestTheDoctorTellsABlockedScraperFromATypoAndFromADeadAuthService(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--trusted-proxies", "127.0.0.0/8")
	auth := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer auth.Close()
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	apply := func(denied, prefix string) {
		t.Helper()
		doc := fmt.Appendf(nil, `routes:
  - {name: search, match: [{path: /search}], respond: {status: 200}, deny: [%s]}
  - {name: orders, match: [{path_prefix: %s}], respond: {status: 200}}
  - {name: account, match: [{path: /account}], respond: {status: 200}, auth: [{forward: {url: %q}}]}
  - {name: web, upstream: web}
upstreams: [{name: web, endpoints: [%q]}]`, denied, prefix, auth.URL, web.URL)
		if _, err := a.client().Apply(t.Context(), doc, api.ApplyOptions{Wait: "all"}); err != nil {
			t.Fatal(err)
		}
	}
	apply("192.0.2.1", "/orders")
	for _, path := range []string{"/search", "/orders/1", "/account"} {
		sendFrom(t, "10.0.0.1", "http://"+a.listen.HTTP+path)
	}
	sendFrom(t, "203.0.113.9", "http://"+a.listen.HTTP+"/search")
	time.Sleep(12 * time.Second) // the doctor compares with the traffic before a change
	apply("203.0.113.9", "/order")
	auth.Close()
	eventuallyWithin(t, time.Minute, "the doctor names both faults, and notes the block", func() error {
		out, _ := w.try("meshgw", "doctor", "--admin", a.listen.Admin)
		for _, want := range []string{
			"on route orders have gone to route web", "undo 2@a", "failed with 503 (the auth service could not be reached)",
			"most clients are still admitted", "run: meshgw requests --route search --status 4xx",
		} {
			if !strings.Contains(out, want) {
				return fmt.Errorf("want %q in\n%s", want, out)
			}
		}
		t.Log(out)
		return nil
	})
}

func TestTheDoctorOnlyNotesAScraperThatTheAccessRulesBlock(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--trusted-proxies", "127.0.0.0/8")
	apply := func(denied string) {
		t.Helper()
		doc := fmt.Appendf(nil, "access: [{name: abuse, deny: [%s]}]\nroutes: [{name: shop, respond: {status: 200}}]", denied)
		if _, err := a.client().Apply(t.Context(), doc, api.ApplyOptions{Wait: "all"}); err != nil {
			t.Fatal(err)
		}
	}
	apply("192.0.2.1")
	for _, client := range []string{"10.0.0.1", "203.0.113.9", "203.0.113.9", "203.0.113.9"} {
		sendFrom(t, client, "http://"+a.listen.HTTP+"/")
	}
	time.Sleep(8 * time.Second) // the doctor compares with the traffic before a change
	apply("203.0.113.9")
	eventuallyWithin(t, time.Minute, "the doctor notes the block", func() error {
		out, _ := w.try("meshgw", "doctor", "--admin", a.listen.Admin)
		if !strings.Contains(out, "note: since version 2@a") || strings.Contains(out, "undo") {
			return fmt.Errorf("want a note without an undo in\n%s", out)
		}
		return nil
	})
}
