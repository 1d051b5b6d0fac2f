package e2e

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

const incidentRoutes = `
upstreams:
  - {name: shop, endpoints: [%[1]q]}
  - {name: search, endpoints: [%[2]q]}
tenants: [{name: hooli, identify: {api_key_sha256: [%[3]x]}}]
routes:
  - {name: moved, match: [{path_prefix: %[4]s}], upstream: shop}
  - {name: locked, match: [{path_prefix: /locked}], upstream: shop%[5]s}
  - {name: keyed, match: [{path_prefix: /keyed}], auth: [{api_key: {}}], upstream: shop, max_body: %[6]s}
  - {name: search, match: [{path_prefix: /search}], upstream: search}
  - {name: closed, match: [{path_prefix: /closed}], respond: {status: 503}}
`

// Several incidents happen at once, because each needs twenty seconds of earlier traffic.
func TestTheDoctorNamesEachIncidentOnceAndItsRequestsAreListed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var delay atomic.Int64
	search := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(time.Duration(delay.Load())) }))
	defer search.Close()
	shop := "http://" + startEndpoint(t, 0).addr
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	apply := func(key, prefix, auth, maxBody string) {
		t.Helper()
		doc := fmt.Appendf(nil, incidentRoutes, shop, search.URL, sha256.Sum256([]byte(key)), prefix, auth, maxBody)
		if _, err := a.client().Apply(t.Context(), doc, api.ApplyOptions{Wait: "all"}); err != nil {
			t.Fatal(err)
		}
	}
	apply("old-key", "/moved", "", "1MiB")
	for _, path := range []string{"/moved", "/locked", "/search", "/closed"} {
		defer startLoad(t, "GET", path, 10, a, b).stop()
	}
	defer sendWithKey(t, "http://"+a.listen.HTTP+"/keyed", "old-key")()
	time.Sleep(22 * time.Second)
	w.says(b, 0, []string{"doctor"}, "no request failed")
	w.says(b, 0, []string{"requests", "--tenant", "hooli", "--limit", "1"}, "keyed", "older requests match too", "the records of a go back")

	apply("new-key", "/moved", "", "2MiB")
	apply("new-key", "/typo", "", "2MiB")
	apply("new-key", "/typo", ", auth: [{api_key: {}}]", "2MiB")
	delay.Store(int64(time.Second))
	eventuallyWithin(t, time.Minute, "the doctor has three problems and a note", func() error {
		out, _ := w.try("meshgw", "doctor", "--admin", b.listen.Admin)
		for _, want := range []string{
			"note: since version 2@a", "- since version 3@a", "have matched no route", "undo 3@a", "- since version 4@a", "401 unauthenticated",
			"- upstream search has become slow", "list: meshgw requests --route locked --status 4xx",
		} {
			if !strings.Contains(out, want) || strings.Count(out, "  - ") != 3 {
				return fmt.Errorf("want %q and three problems in\n%s", want, out)
			}
		}
		t.Log(out)
		return nil
	})
	var list api.RequestList
	out := w.run("meshgw", "requests", "--upstream", "search", "--slower-than", "500ms", "-o", "json", "--admin", b.listen.Admin)
	if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Requests) == 0 {
		t.Fatalf("%v: %s", err, out)
	}
	w.says(a, 0, []string{"trace", list.Requests[0].RequestID}, "route search")
	w.says(a, 0, []string{"routes", "history", "--diff"}, "version 3@a", "update route moved", "/typo")
	w.says(a, 0, []string{"top", "--sort", "4xx"}, "4XX/S")
	w.says(a, 2, []string{"requests", "--status", "bad"}, "want a status such as 429")
}

func TestTheDoctorNamesAccessRulesThatLockClientsOut(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	apply := func(network string) {
		t.Helper()
		doc := fmt.Appendf(nil, "access: [{name: office, allow: [%s]}]\nroutes: [{name: shop, respond: {status: 200}}]", network)
		if _, err := a.client().Apply(t.Context(), doc, api.ApplyOptions{Wait: "all"}); err != nil {
			t.Fatal(err)
		}
	}
	apply("127.0.0.0/8")
	defer sendWithKey(t, "http://"+a.listen.HTTP+"/", "any")()
	time.Sleep(6 * time.Second)
	apply("10.0.0.0/8")
	eventuallyWithin(t, time.Minute, "the doctor names the change", func() error {
		out, _ := w.try("meshgw", "doctor", "--admin", a.listen.Admin)
		for _, want := range []string{"denied by the access rules", "undo 2@a", "meshgw requests --error denied"} {
			if !strings.Contains(out, want) {
				return fmt.Errorf("want %q in\n%s", want, out)
			}
		}
		return nil
	})
}

// sendWithKey sends ten requests per second until its result is called.
func sendWithKey(t *testing.T, url, key string) (stop func()) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("X-Api-Key", key)
	done := make(chan struct{})
	go func() {
		client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		for {
			select {
			case <-done:
				return
			case <-time.After(100 * time.Millisecond):
				if response, err := client.Do(request); err == nil {
					response.Body.Close()
				}
			}
		}
	}()
	return func() { done <- struct{}{} }
}
