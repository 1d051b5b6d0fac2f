package scalesim

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"
)

// Pages and their parts count against one limit, as with a limit for each client on all routes.
func TestGatherDoesNotWaitForItsOwnSlots(t *testing.T) {
	t.Parallel()
	const part = 200 * time.Millisecond
	for _, c := range []struct {
		slots, pages int
		wait         string
		within       time.Duration
	}{
		{1, 1, "0s", 4 * part},
		{1, 1, "8s", 3*part + part/20}, // the slot passes to the next part at once
		{3, 1, "8s", 2 * part},         // the parts run in parallel if there are slots
		{4, 12, "8s", 12 * part},
	} {
		simulate(t, 1, platform{}, func(m *mesh) {
			var mu sync.Mutex
			var running, most int
			count := func(by int) {
				mu.Lock()
				defer mu.Unlock()
				running += by
				most = max(most, running)
			}
			m.service.mu.Lock()
			m.service.listen(fixedIP, &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
				count(1)
				time.Sleep(part)
				count(-1)
			})})
			m.service.mu.Unlock()
			m.apply(fmt.Sprintf(`
upstreams: [{name: shop, endpoints: ["http://%s"]}]
limits: [{name: client, concurrency: %d, wait: %s, key: [client_ip], scope: node}]
routes:
  - {name: shop, upstream: shop, limits: [client]}
  - name: home
    match: [{path: /home}]
    limits: [client]
    gather: [{name: a, path: /a, required: true}, {name: b, path: /b, required: true}, {name: c, path: /c, required: true}]`, fixedIP, c.slots, c.wait))
			for range 2 { // the second time shows that all slots were released
				began := time.Now()
				var all sync.WaitGroup
				for range c.pages {
					all.Go(func() {
						resp, err := m.client(false).Get("http://" + ipOf(0) + ":8080/home")
						if err != nil {
							m.t.Error(err)
							return
						}
						defer resp.Body.Close()
						body, _ := io.ReadAll(resp.Body)
						if resp.StatusCode != http.StatusOK {
							m.t.Errorf("%+v: got %s: %s", c, resp.Status, body)
						}
					})
				}
				all.Wait()
				if took := time.Since(began); took > c.within || most > c.slots {
					m.t.Errorf("%+v: took %v, with %d parts at once", c, took, most)
				}
				time.Sleep(time.Second)
			}
		})
	}
}
