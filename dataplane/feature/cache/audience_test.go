package cache_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// revalidatingService takes the headers of a 200 from Respond-With, and the headers of a 304 from Confirm-With. It
// confirms every validator, as a framework does that compares dates before it looks at the session. The body names
// the session, and has the headers with which it was made.
func revalidatingService(w http.ResponseWriter, r *http.Request) {
	source, status := "Respond-With", http.StatusOK
	switch {
	case r.Header.Get("Fail") != "":
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	case r.Header.Get("If-Modified-Since") != "":
		source, status = "Confirm-With", http.StatusNotModified
	}
	w.Header().Set("Last-Modified", "Wed, 01 Jan 2020 00:00:00 GMT")
	for _, line := range r.Header[source] {
		name, value, _ := strings.Cut(line, ": ")
		w.Header().Add(name, value)
	}
	w.WriteHeader(status)
	user := "guest"
	if session, err := r.Cookie("session"); err == nil {
		user = session.Value
	}
	_, _ = fmt.Fprint(w, user, " ", r.Header[source])
}

func drawResponseHeaders(t *rapid.T, source string) (lines []string) {
	cacheControl := rapid.SampledFrom([]string{
		"max-age=60", "max-age=60", "public, max-age=60", "s-maxage=60", "max-age=0", "no-cache", "",
		"max-age=60, stale-while-revalidate=600", "private, max-age=60", "no-store",
	}).Draw(t, "Cache-Control")
	vary := rapid.SampledFrom([]string{"", "Language", "Cookie", "Language, cookie"}).Draw(t, "Vary")
	if cacheControl != "" {
		lines = append(lines, source+": Cache-Control: "+cacheControl)
	}
	if vary != "" {
		lines = append(lines, source+": Vary: "+vary)
	}
	return lines
}

func TestNoRevalidationGivesAPersonalBodyToAnotherUser(t *testing.T) {
	g := start(t, `"upstream": "a", "cache": {"default_ttl": "1m", "stale_on_error": "1h", "ignore_cookies": ["_ga"]}`, revalidatingService)
	pages, personalHits := 0, 0
	visitPage := func(t *rapid.T) {
		pages++
		for range 12 {
			user := rapid.SampledFrom([]string{"ann", "ann", "bob", "guest"}).Draw(t, "user")
			lines := slices.Concat(drawResponseHeaders(t, "Respond-With"), drawResponseHeaders(t, "Confirm-With"))
			lines = append(lines, rapid.SampledFrom([]string{"Usual: yes", "Usual: yes", "Language: de", "Cache-Control: no-cache", "Fail: yes"}).Draw(t, "header"))
			cookies := fmt.Sprint("Cookie: _ga=", rapid.IntRange(0, 9).Draw(t, "_ga"))
			if user != "guest" {
				cookies += "; session=" + user
			}
			g.skip(rapid.SampledFrom([]time.Duration{0, 2 * time.Minute}).Draw(t, "pause"))
			a := g.send("GET", fmt.Sprint("/", pages), append(lines, cookies)...)
			owner, declared, _ := strings.Cut(strings.ToLower(a.body), " ")
			isPersonal := strings.Contains(declared, "cookie") || strings.Contains(declared, "private") || strings.Contains(declared, "no-store")
			switch {
			case a.status == 0:
				t.Fatal(a.body)
			case isPersonal && owner != user:
				t.Fatalf("%s got the body %q, with Cache-Status %q", user, a.body, a.header.Get("Cache-Status"))
			case isPersonal && strings.Contains(a.header.Get("Cache-Status"), "fwd-status=304"):
				personalHits++
			}
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		for range 5 { // under -short there are only 20 checks
			visitPage(t)
		}
	})
	if personalHits == 0 {
		t.Error("no personal response was ever revalidated, so the test has not exercised the cache")
	}
}

func TestA304NarrowsTheAudienceButNeverWidensIt(t *testing.T) {
	g := start(t, plain, revalidatingService)
	const ann, bob = "Cookie: session=ann", "Cookie: session=bob"
	const minute, public = "Respond-With: " + oneMinute, "Confirm-With: Cache-Control: public, max-age=60"

	g.expect("fwd=miss; stored", "/shorter", ann, minute, "Respond-With: Vary: Language, Cookie")
	const css, file = "Respond-With: Content-Type: text/css", "Respond-With: Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT"
	g.expect("fwd=miss; stored", "/longer", ann, minute, css, file)
	g.expect("fwd=miss; stored", "/public", ann, minute, css, file)
	g.skip(time.Minute)

	a := g.expect("fwd=stale; fwd-status=304", "/shorter", ann, "Confirm-With: Vary: language")
	equal(t, "Vary for other caches", a.header.Get("Vary"), "Language, Cookie")
	g.expect("hit", "/shorter", ann)
	g.expect("fwd=miss", "/shorter", bob)

	g.expect("fwd=stale; fwd-status=304", "/longer", ann, "Confirm-With: Vary: Cookie")
	g.expect("hit", "/longer", ann)
	g.expect("fwd=miss", "/longer", bob)

	g.expect("fwd=stale; fwd-status=304", "/public", ann, public)
	g.expect("hit", "/public", ann)
	g.expect("fwd=miss", "/public", "Authorization: Bearer bob")
}
