package sim

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// The node never returns, so only other nodes can have its last changes.
func TestEveryChangeThatAStoppingNodeAcknowledgesOutlivesIt(t *testing.T) {
	for seed := range seeds(t, 2) {
		bubble(t, scenario{seed: seed, nodes: 3, intactDisks: true}, func(w *world) {
			leaving := w.machines[int(seed%3)]
			client := leaving.process.client
			var acknowledged []string
			var writer sync.WaitGroup
			writer.Go(func() {
				for i := 1; ; i++ {
					ctx, cancel := w.ask()
					ban, err := client.Ban(ctx, api.BanRequest{CIDR: bannedNetwork(i), For: "720h"})
					cancel()
					if err != nil {
						return
					}
					acknowledged = append(acknowledged, ban.CIDR)
					time.Sleep(50 * time.Millisecond)
				}
			})
			time.Sleep(time.Second)
			w.net.Lose(1, 0) // only streams can carry the last changes
			leaving.stop()
			w.net.Lose(0, 0)
			writer.Wait()
			if len(acknowledged) == 0 {
				w.log.fail("no change was acknowledged")
			}
			time.Sleep(2 * time.Minute)
			for _, m := range w.up() {
				bans, err := m.process.client.Bans(w.t.Context())
				for _, cidr := range acknowledged {
					if !slices.ContainsFunc(bans, func(b api.Ban) bool { return b.CIDR == cidr }) {
						w.log.fail("%s lacks the ban of %s (error: %v)", m.name, cidr, err)
					}
				}
			}
		})
	}
}
