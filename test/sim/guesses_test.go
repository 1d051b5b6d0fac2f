package sim

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestGuessesAtAllNodesShareOneLimitAndValidClientsDoNotWait(t *testing.T) {
	const (
		limit  = 10
		delay  = 50 * time.Millisecond
		routes = `
tenants: [{name: acme, identify: {api_key_sha256: ["%x"]}}]
limits: [{name: guesses, key: client_ip, rate: 10/h, count: 401}]
routes: [{name: api, auth: [{api_key: {}}], limits: [guesses], respond: {status: 200}}]`
	)
	bubble(t, scenario{seed: 1, nodes: 4, regions: []string{"eu", "us"}, hasOwnRoutes: true}, func(w *world) {
		w.applyEverywhere(fmt.Sprintf(routes, sha256.Sum256([]byte("right"))))
		for _, m := range w.machines {
			m.process.host.Slow(delay)
		}
		time.Sleep(10 * time.Second)
		for _, m := range w.machines {
			m.statusWith("/", "Accept", "*/*")
			began := time.Now()
			m.statusWith("/", "Accept", "*/*")
			plain := time.Since(began)
			began = time.Now()
			if status := m.statusFor("/", "right"); status != http.StatusOK || time.Since(began) >= plain+delay {
				w.log.fail("%s answers a valid client with %d after %v", m.name, status, time.Since(began))
			}
		}
		var guesses atomic.Int64
		var clients sync.WaitGroup
		for _, m := range w.machines {
			clients.Go(func() {
				for range 2 * limit {
					status := m.statusFor("/", "wrong")
					w.log.logf("%s answers a guess with %d", m.name, status)
					if status == http.StatusUnauthorized {
						guesses.Add(1)
					}
				}
			})
		}
		clients.Wait()
		if got := int(guesses.Load()); got < limit || got > limit+len(w.machines) {
			w.log.fail("%d guesses were answered, want %d and at most one more at each node", got, limit)
		}
	})
}
