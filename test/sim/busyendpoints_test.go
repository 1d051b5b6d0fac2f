package sim

import (
	"fmt"
	"testing"
	"time"
)

// While eu has failed, the three instances of us are restarted one after the other. Two of them can serve 1.25 times
// the load of us, and they pause once. Health checks wait in the same queue as requests.
//
//test:seeds
func TestARollingDeployDuringAFailoverKeepsTheOwnClientsServed(t *testing.T) {
	skipIfShort(t)
	const s = time.Second
	const deployFrom, down, step = 22 * s, 14 * s, 22 * s
	for seed := range seeds(t, 4) {
		withThreeRegions(t, seed, []int{regionAP, regionEU, regionUS, regionUS, regionUS}, func(r *spillRun) {
			for i, workers := range []int{4, 100, 2, 2, 2} {
				q := &queue{work: 200 * time.Millisecond, extraWorkers: workers - 1, random: generator(seed, fmt.Sprint("work", i))}
				r.servers[i].queues.Store("/shop", q)
				r.servers[i].checkQueue.Store(q)
			}
			instances := r.servers[2:]
			r.sendFor(96*s, seed, 15, 40, 16)
			r.clients.Go(func() {
				time.Sleep(deployFrom + time.Duration(seed%3)*step + time.Duration(1+seed/3%8)*s)
				for _, server := range instances {
					server.checkQueue.Load().pause(800 * time.Millisecond)
				}
			})
			time.Sleep(spillFrom)
			r.set(regionEU, serverFailing)
			time.Sleep(deployFrom - spillFrom)
			for _, server := range instances {
				server.become(serverRefusing)
				time.Sleep(down)
				server.become(serverHealthy)
				time.Sleep(step - down)
			}
			r.clients.Wait()
			worst := 1.0
			for from := deployFrom; from+time.Minute <= r.endsAt(); from += s {
				worst = min(worst, r.share(regionUS, from, from+time.Minute, succeeds))
			}
			r.expectAtLeast(0.98, worst, "the successes of us in its worst minute")
		})
	}
}
