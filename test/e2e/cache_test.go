package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
)

// catalog is a service whose responses have its current version, and may be cached for an hour.
type catalog struct {
	version, fetches atomic.Int64
	hold             sync.RWMutex // locked while responses have to wait
}

func (c *catalog) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	version := c.version.Load()
	c.fetches.Add(1)
	c.hold.RLock()
	defer c.hold.RUnlock()
	w.Header().Set("Cache-Control", "max-age=3600")
	w.Header().Set("Cache-Tag", "products")
	_, _ = fmt.Fprint(w, version)
}

func (c *catalog) awaitFetches(t *testing.T, want int64) {
	t.Helper()
	eventually(t, "the service gets the requests", func() error {
		if got := c.fetches.Load(); got < want {
			return fmt.Errorf("%d of %d", got, want)
		}
		return nil
	})
}

func cachedRoute(url string) []byte {
	return fmt.Appendf(nil, "{upstreams: [{name: catalog, endpoints: [%q], timeouts: {request: 1m}}], routes: [{name: catalog, upstream: catalog, cache: {}}]}", url)
}

// cachingMesh starts two nodes in front of a catalog.
func cachingMesh(t *testing.T) (w *world, c *catalog, a, b *process) {
	t.Helper()
	w, c = newWorld(t), &catalog{}
	service := httptest.NewServer(c)
	t.Cleanup(service.Close)
	a = w.start("a", "--routes", w.save("routes.yaml", cachedRoute(service.URL)))
	b = w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	return w, c, a, b
}

// This test does not run in parallel. All its connections must open within the ten seconds that a request waits for the
// fetch of another request.
//
//test:http2
func TestAThousandRequestsForAColdURLCauseOneFetchPerNode(t *testing.T) {
	_, c, a, b := cachingMesh(t)
	const each = 1000
	c.hold.Lock()
	release := sync.OnceFunc(c.hold.Unlock)
	defer release()
	var all sync.WaitGroup
	for _, p := range []*process{a, b} {
		callers := make([]*caller, each)
		for i := range callers {
			callers[i] = p.call(t, asking("/cold"))
		}
		all.Go(func() {
			for _, caller := range callers {
				if status, err := caller.answered(); status != http.StatusOK {
					t.Errorf("%s: got %d and %v", p.name, status, err)
					return
				}
			}
		})
	}
	c.awaitFetches(t, 2)
	release()
	all.Wait()
	if got := c.fetches.Load(); got != 2 {
		t.Errorf("got %d fetches, want 2", got)
	}
	if got := b.metric(`meshgw_cache_requests_total{result="hit",route="catalog"}`); got < each-2 { // the last request may not be counted yet
		t.Errorf("got %v hits, want %d", got, each-1)
	}
}

func TestAPurgeReachesAllNodesAndTheirFetches(t *testing.T) {
	t.Parallel()
	w, c, a, b := cachingMesh(t)
	serves := func(path, want string, nodes ...*process) { // without waiting, because the command waits
		t.Helper()
		for _, p := range nodes {
			if err := p.answers(path, want); err != nil {
				t.Fatal(err)
			}
		}
	}
	serves("/a", "0", a, b)
	c.version.Add(1)
	serves("/a", "0", a, b)
	hit, _ := b.get("/a")
	wantIn(t, "trace", w.run("meshgw", "trace", hit.header.Get("X-Request-Id"), "--admin", a.listen.Admin), "cache hit")

	c.hold.Lock()
	var inProgress sync.WaitGroup
	inProgress.Go(func() { _, _ = b.get("/b") })
	c.awaitFetches(t, 3)
	c.version.Add(1)
	out, _ := w.try("meshgw", "cache", "purge", "catalog", "--tag", "products", "--wait", "all", "--admin", a.listen.Admin)
	c.hold.Unlock()
	inProgress.Wait()
	wantIn(t, "purge", out, "purged the cache of catalog on 2 nodes")
	serves("/a", "2", a, b)
	serves("/b", "2", a, b)

	c.version.Add(1)
	resp, err := client.Post("http://"+a.listen.HTTP+"/a", "text/plain", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	serves("/a", "3", a)
	eventually(t, "the POST invalidates its URL on the other node", func() error { return b.answers("/a", "3") })
	serves("/b", "2", a, b)

	b.kill()
	out, err = w.try("meshgw", "cache", "purge", "catalog", "--wait", "all", "--timeout", "500ms", "--admin", a.listen.Admin)
	wantIn(t, "purge without b", out, "not confirmed by b")
	if exitCode(err) != 1 {
		t.Errorf("got %v, want the exit code 1", err)
	}
}
