package cache_test

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable/trial"
	"github.com/meshgw/meshgw/test/poll"
)

const (
	plain     = `"upstream": "a", "cache": {}`
	oneMinute = "Cache-Control: max-age=60"
)

func TestAResponseIsServedUntilItExpires(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	first := g.expect("fwd=miss; stored", "/a")
	g.skip(59 * time.Second)
	second := g.expect("hit; ttl=1", "/a")
	equal(t, "body", second.body, "/a")
	equal(t, "Age", second.header.Get("Age"), "59")
	equal(t, "same request ID", first.header.Get("X-Request-Id") == second.header.Get("X-Request-Id"), false)
	g.expect("fwd=miss", "/a?page=2")
	g.expect("fwd=miss", "/a", "Host: other.example")
	g.skip(time.Second)
	g.expect("fwd=stale; stored", "/a")
	g.expect("fwd=request", "/a", "Cache-Control: no-cache")
	g.expect("fwd=bypass", "/a", "Cache-Control: no-store")
	equal(t, "hits", g.status().Hits, 1)
}

func TestAHitAnswersHeadRangesAndConditions(t *testing.T) {
	g := start(t, plain, with(oneMinute, `ETag: "v1"`))
	equal(t, "a cold conditional request", g.expect("fwd=miss; stored", "/abcdef", `If-None-Match: "v1"`).status, 304)
	head := g.send("HEAD", "/abcdef")
	equal(t, "HEAD", head.body+head.header.Get("Content-Length"), "7")
	part := g.expect("hit", "/abcdef", "Range: bytes=1-3")
	equal(t, "range", fmt.Sprint(part.status, " ", part.body, " ", part.header.Get("Content-Range")), "206 abc bytes 1-3/7")
	equal(t, "range of another version", g.expect("hit", "/abcdef", "Range: bytes=1-3", `If-Range: "v0"`).body, "/abcdef")
	equal(t, "range past the end", g.expect("hit", "/abcdef", "Range: bytes=9-").status, 416)
	equal(t, "condition", g.expect("hit", "/abcdef", `If-None-Match: "v0", W/"v1"`).status, 304)
	equal(t, "fetches", g.fetches.Load(), 1)

	g.send("HEAD", "/cold")
	equal(t, "GET after a cold HEAD", g.expect("fwd=miss", "/cold").body, "/cold")
}

func TestAStaleResponseIsRevalidated(t *testing.T) {
	var cookie atomic.Bool
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		w.Header().Set("ETag", `"v1"`)
		if cookie.Load() {
			w.Header().Set("Set-Cookie", "session=1")
		}
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("content"))
	})
	g.expect("fwd=miss", "/")
	g.skip(time.Minute)
	a := g.expect("fwd=stale; fwd-status=304", "/", `If-None-Match: "v0"`)
	equal(t, "body and updated header", a.body+a.header.Get("Fetch"), "content2")
	g.expect("hit; ttl=60", "/")

	g.skip(time.Minute)
	cookie.Store(true)
	equal(t, "cookie of the 304", g.expect("fwd=stale", "/").header.Get("Set-Cookie"), "session=1")
	cookie.Store(false)
	equal(t, "cookie of the next client", g.expect("fwd=miss", "/").header.Get("Set-Cookie"), "")
}

func TestStaleWhileRevalidateDoesNotWaitForTheUpstream(t *testing.T) {
	release := make(chan struct{})
	g := start(t, plain+`, "request_headers": {"set": {"x-who": "${request.header.who}"}}`, func(w http.ResponseWriter, r *http.Request) {
		if w.Header().Get("Fetch") != "1" {
			<-release
		}
		with("Cache-Control: max-age=60, stale-while-revalidate=60", "Seen: "+r.Method+" "+r.Header.Get("X-Who"))(w, r)
	})
	g.expect("fwd=miss", "/a")
	g.skip(70 * time.Second)
	g.send("HEAD", "/a", "Who: second")
	g.expect("hit; ttl=-10", "/a", "Who: third!")
	close(release)
	poll.Until(t, "the response is refreshed", func() bool { return g.expect("hit", "/a").header.Get("Seen") == "GET second" })
	equal(t, "fetches", g.fetches.Load(), 2)
}

func TestAStaleResponseReplacesErrorsForAWhile(t *testing.T) {
	var broken atomic.Bool
	g := start(t, `"upstream": "a", "cache": {"stale_on_error": "10m"}`, func(w http.ResponseWriter, r *http.Request) {
		if broken.Load() {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		with(oneMinute+r.URL.Query().Get("more"))(w, r)
	})
	g.expect("fwd=miss", "/a")
	g.expect("fwd=miss", "/a?more=,must-revalidate")
	g.skip(2 * time.Minute)
	broken.Store(true)
	equal(t, "after a 500", g.expect("fwd=stale; detail=upstream-error", "/a").body, "/a")
	equal(t, "with must-revalidate", g.send("GET", "/a?more=,must-revalidate").status, 500)
	g.Service.Close()
	equal(t, "without a service", g.expect("fwd=stale", "/a").status, 200)
	g.skip(9 * time.Minute)
	equal(t, "too late", g.send("GET", "/a").status/100, 5)
}

func TestATemporaryErrorDoesNotRemoveTheStaleResponse(t *testing.T) {
	g := start(t, `"upstream": "a", "cache": {"stale_on_error": "10m"}`, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		status, _ := strconv.Atoi(r.Header.Get("Status"))
		w.WriteHeader(status)
	})
	g.expect("fwd=miss", "/", "Status: 200")
	g.skip(2 * time.Minute)
	for _, status := range []int{408, 425, 429, 507, 522} {
		for _, method := range []string{"GET", "HEAD"} {
			equal(t, "status of "+method, g.send(method, "/", fmt.Sprint("Status: ", status)).status, status)
			equal(t, "status after an error", g.expect("fwd=stale; detail=upstream-error", "/", "Status: 503").status, 200)
		}
	}
	g.expect("fwd=stale", "/", "Status: 401")
	equal(t, "status after a lasting error", g.send("GET", "/", "Status: 503").status, 503)
}

func TestVariantsFollowTheHeadersThatTheUpstreamGets(t *testing.T) {
	g := start(t, plain+`, "request_headers": {"set": {"x-plan": "${request.header.plan}"}}`, func(w http.ResponseWriter, r *http.Request) {
		with(oneMinute, "Vary: X-Plan, Accept-Encoding", "Seen: "+r.Header.Get("Accept-Encoding"))(w, r)
	})
	equal(t, "encodings", g.expect("fwd=miss", "/", "Plan: gold", "Accept-Encoding: deflate, br;q=0.9, gzip").header.Get("Seen"), "gzip, br")
	g.expect("hit", "/", "Plan: gold", "X-Plan: forged", "Accept-Encoding: gzip,br,zstd;q=0")
	g.expect("fwd=miss", "/", "Plan: free", "X-Plan: gold", "Accept-Encoding: gzip, br")
	g.expect("fwd=miss", "/", "Plan: gold")
	g.expect("fwd=bypass", "/", "Plan: gold", "Connection: accept-encoding")
	for i := range 40 {
		g.expect("fwd=miss", "/", fmt.Sprint("Plan: ", i))
	}
	equal(t, "variants", g.status().Entries, 32)
}

func TestVariantsFollowEverySpellingOfAHeader(t *testing.T) {
	g := start(t, plain+`, "request_headers": {"set": {"x_plan": "${request.header.plan}"}}`, with(oneMinute, "Vary: X-Plan, X-Lang"))
	g.expect("fwd=miss", "/", "Plan: gold", "X.Lang: de")
	g.expect("fwd=miss", "/", "Plan: gold")
	g.expect("fwd=miss", "/", "Plan: gold", "X-Lang: de")
	g.expect("fwd=miss", "/", "Plan: free")
	g.expect("hit", "/", "Plan: free", "X-Plan: gold")
}

func TestAHitIsCompressedAndEditedForEachClient(t *testing.T) {
	g := start(t, plain+`, "compress": {"min_bytes": 1}, "response_headers": {"set": {"who": "${request.header.who}"}}`, with(oneMinute, "Content-Type: text/plain", `ETag: "v1"`))
	equal(t, "miss", g.expect("fwd=miss", "/a", "Accept-Encoding: gzip", "Who: first").header.Get("Content-Encoding"), "gzip")
	equal(t, "hit", g.expect("hit", "/a", "Accept-Encoding: gzip").header.Get("ETag"), `W/"v1"`)
	a := g.expect("hit", "/a", "Who: third")
	equal(t, "uncompressed hit", a.body+a.header.Get("ETag")+a.header.Get("Who"), `/a"v1"third`)

	h2 := &http.Transport{Protocols: new(http.Protocols)}
	h2.Protocols.SetUnencryptedHTTP2(true)
	g.Client.CloseIdleConnections()
	g.Client.Transport = h2
	equal(t, "hit over HTTP/2", g.expect("hit", "/a").body, "/a")
	equal(t, "condition over HTTP/2", g.expect("hit", "/a", `If-None-Match: W/"v1"`).status, 304)
}

func TestEachShareOfASplitHasItsOwnResponses(t *testing.T) {
	g := start(t, `"cache": {}, "split": [{"upstream": "a", "weight": 1}, {"upstream": "b", "weight": 1, "response_headers": {"set": {"canary": "yes"}}},
		{"respond": {"status": 200, "body": "own"}, "weight": 1}]`, with(oneMinute))
	seen := map[string]bool{}
	for range 100 {
		a := g.send("GET", "/x")
		seen[a.body+a.header.Get("Canary")] = true
	}
	equal(t, "responses", fmt.Sprint(seen), "map[/b/xyes:true /x:true own:true]")
	equal(t, "fetches", g.fetches.Load(), 2)
}

func TestAStickyClientStaysWithItsShare(t *testing.T) {
	g := start(t, `"cache": {}, "split": [{"upstream": "a", "weight": 1}, {"upstream": "sticky", "weight": 1}]`, with(oneMinute))
	var cookie string
	for range 40 {
		if a := g.send("GET", "/x"); a.body != "/x" {
			cookie, _, _ = strings.Cut(a.header.Get("Set-Cookie"), ";")
			if cookie == "" {
				t.Fatalf("a new client got no cookie: %+v", a)
			}
		}
	}
	for range 20 {
		a := g.expect("hit", "/x", "Cookie: "+cookie)
		equal(t, "body and cookie", a.body+a.header.Get("Set-Cookie"), "/sticky/x")
	}
}

func TestRequestsOfASessionOrAnAuthenticatedConnectionSkipTheCache(t *testing.T) {
	g := start(t, `"upstream": "sessions", "cache": {}`, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/begin" {
			w.Header().Set("Session", "1")
		}
		with("Cache-Control: public, max-age=60")(w, r)
	})
	g.expect("fwd=miss", "/begin")
	session := g.expect("fwd=miss", "/begin").header.Get("Session")
	g.expect("fwd=miss; stored", "/")
	g.expect("fwd=bypass", "/", "Session: "+session)
	g.expect("fwd=bypass", "/", "Authorization: NTLM TlRMTVNTUAAB")
}

func TestACanaryRolloutHasItsOwnResponsesAndCountsHits(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	old, next := g.compile(`"routes": [{"name": "shop", `+plain+`}]`), g.compile(`"routes": [{"name": "shop", "upstream": "b", "cache": {}}]`)
	counter := new(trial.Counter)
	split := (&trial.Trial{Seed: strings.Repeat("5", 32)}).Split(trial.Share(5000))
	g.feature.Prepare(old, next)
	g.Server.Publish(old, &dataplane.Trial{Ref: "2@a/1", Table: next, Key: "header:user", Split: split, Counter: counter})
	seen := map[string]bool{}
	for i := range 40 {
		seen[g.send("GET", "/x", fmt.Sprint("User: ", i)).body] = true
	}
	equal(t, "responses", fmt.Sprint(seen), "map[/b/x:true /x:true]")
	poll.Until(t, "the hits are counted too", func() bool {
		var requests uint64
		for _, b := range counter.Counts().Buckets {
			requests += b.Requests
		}
		return requests == 40
	})
}

func TestOnlyAChangeOfTheRouteEmptiesItsCache(t *testing.T) {
	g := start(t, plain, with(oneMinute))
	g.expect("fwd=miss", "/x")
	g.publish(`"routes": [{"name": "shop", ` + plain + `}, {"name": "other", "match": [{"path": "/other"}], "upstream": "b"}]`)
	g.expect("hit", "/x")
	equal(t, "Cache-Status without a cache", g.send("GET", "/other").header.Get("Cache-Status"), "")
	g.route(`"upstream": "b", "cache": {}`)
	equal(t, "bytes after the change", g.status().Bytes, 0)
	equal(t, "body", g.expect("fwd=miss", "/x").body, "/b/x")
}

func TestThePartsOfGatherUseTheCache(t *testing.T) {
	g := start(t, plain, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, "1")
	})
	g.publish(`"routes": [{"name": "shop", ` + plain + `}, {"name": "all", "match": [{"path": "/all"}], "gather": [{"name": "a", "path": "/a"}, {"name": "b", "path": "/a"}]}]`)
	first := g.send("GET", "/all")
	equal(t, "status", first.status, 200)
	equal(t, "body", g.send("GET", "/all").body, first.body)
	equal(t, "fetches", g.fetches.Load(), 1)
}

func TestACachedErrorDoesNotSkipTheErrorPage(t *testing.T) {
	g := start(t, `"upstream": "a", "cache": {"default_ttl": "1m"}, "error_pages": [{"on": ["404"], "source": "upstream", "body": "page"}]`, http.NotFound)
	for range 2 {
		equal(t, "body", g.send("GET", "/").body, "page")
	}
}

func TestASuccessfulWriteInvalidatesItsURLs(t *testing.T) {
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "DELETE" {
			w.WriteHeader(http.StatusForbidden)
		}
		with(oneMinute, "Location: new", "Content-Location: http://other.example/kept")(w, r)
	})
	for _, path := range []string{"/a", "/new", "/kept"} {
		g.expect("fwd=miss", path)
	}
	g.send("DELETE", "/a")
	g.expect("hit", "/a")
	g.send("POST", "/a")
	g.expect("fwd=miss", "/a")
	g.expect("fwd=miss", "/new")
	g.expect("hit", "/kept")
}

func TestATeamsLocationInvalidatesNothingOfOthers(t *testing.T) {
	g := start(t, plain, with(oneMinute, "Location: /other"))
	g.publish(`"teams": [{"name": "t", "areas": [{"path_prefixes": ["/t"]}], "uses": ["upstream/a"]}],
		"routes": [{"name": "shop", ` + plain + `},
		{"name": "t.all", "team": "t", "match": [{"path": "/t"}], ` + plain + `}]`)
	g.expect("fwd=miss", "/other")
	g.expect("fwd=miss", "/t")
	g.send("POST", "/t")
	g.expect("fwd=miss", "/t")
	g.expect("hit", "/other")
}

func TestTheLeastRecentlyUsedResponsesMakeRoom(t *testing.T) {
	const size = 100 << 10
	g := startSized(t, size, plain, func(w http.ResponseWriter, r *http.Request) {
		with(oneMinute)(w, r)
		_, _ = w.Write(make([]byte, 10<<10))
	})
	g.expect("fwd=miss", "/popular")
	for i := range 20 {
		g.expect("fwd=miss", fmt.Sprint("/", i))
		g.expect("hit", "/popular")
	}
	g.expect("fwd=miss", "/0")
	if s := g.status(); s.Bytes > size || s.Bytes < size/2 {
		t.Errorf("the cache has %d bytes, want nearly %d", s.Bytes, size)
	}
}

func TestLargeAndIncompleteBodiesAreNotStored(t *testing.T) {
	g := start(t, plain, func(w http.ResponseWriter, r *http.Request) {
		with(oneMinute)(w, r)
		if r.URL.Path == "/cut" {
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}
		_, _ = w.Write(make([]byte, 1<<20))
	})
	for range 2 {
		equal(t, "length", len(g.expect("fwd=miss", "/large").body), len("/large")+1<<20)
		equal(t, "status of a cut body", g.send("GET", "/cut").status, 0)
	}
	if s := g.status(); s.Entries != 0 || s.Bytes > 4<<10 {
		t.Errorf("got %+v, want no entries and no reserved room", s)
	}
}
