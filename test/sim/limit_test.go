package sim

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// TestLimitSeeds runs scenarios and then checks a limit: after all faults the nodes
// together must admit as many requests as it allows.
//
//test:seeds
func TestLimitSeeds(t *testing.T) {
	for seed := range seeds(t, 2) {
		s := draw(seed)
		bubble(t, s, func(w *world) {
			for i, step := range s.steps {
				w.step(i, step)
				if w.failed() {
					return
				}
			}
			w.settle()
			if !w.failed() {
				w.applyLimit()
				w.overloadLimit()
			}
		})
	}
}

const (
	limitRate  = 20 // requests/s of the whole mesh, and the burst
	limitLasts = 10 * time.Second
)

// applyLimit adds a rate limit and its route, and waits until all nodes have them.
func (w *world) applyLimit() {
	doc := fmt.Sprintf(`{"limits":[{"name":"l","rate":"%d/s","burst":%d,"key":["none"]}],`+
		`"routes":[{"name":"limited","match":[{"path":"/limited"}],"limits":["l"],"respond":{"status":200}}]}`, limitRate, limitRate)
	ctx, cancel := w.ask()
	defer cancel()
	if _, err := w.machines[0].process.client.Apply(ctx, []byte(doc), api.ApplyOptions{}); err != nil {
		w.log.fail("the limit is not applied: %v", err)
		return
	}
	w.within(5*time.Second, "all tables are equal", w.equalTables)
	time.Sleep(5 * time.Second) // each has its lease
}

// overloadLimit sends three times as many requests as the limit admits, to all nodes.
func (w *world) overloadLimit() {
	if w.failed() {
		return
	}
	var asked sync.WaitGroup
	var mu sync.Mutex
	answers := map[int]int{}
	for began, i := time.Now(), 0; time.Since(began) < limitLasts; i++ {
		m := w.machines[i%len(w.machines)]
		asked.Go(func() {
			status := w.get(m, "/limited")
			mu.Lock()
			defer mu.Unlock()
			answers[status]++
		})
		time.Sleep(time.Second / (3 * limitRate))
	}
	asked.Wait()
	admitted, most := answers[http.StatusOK], limitRate*int(limitLasts/time.Second)+limitRate
	w.log.logf("a limit of %d/s: %v in %v", limitRate, answers, limitLasts)
	if admitted > most*11/10 || admitted < (most-limitRate)*7/10 {
		w.log.fail("a limit of %d/s admitted %d in %v, with a burst %d at most: %v", limitRate, admitted, limitLasts, most, answers)
	}
}

// get sends a request to a node and returns the status; 0 if there was no answer.
func (w *world) get(m *machine, path string) int {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return w.operator.Dial(ctx, addr) },
	}}
	resp, err := client.Get("http://" + net.JoinHostPort(m.ip, httpPort) + path)
	if err != nil {
		return 0
	}
	_ = resp.Body.Close()
	return resp.StatusCode
}

// A node that starts learns only of the nodes that it can reach, but must still leave the others their share.
func TestALimitHoldsWhenANodeRestartsDuringAPartition(t *testing.T) {
	bubble(t, scenario{seed: 1, nodes: 3}, func(w *world) {
		time.Sleep(15 * time.Second) // the nodes save their peers
		w.applyLimit()
		alone := w.machines[2]
		w.isolate(alone)
		w.applyCuts()
		time.Sleep(30 * time.Second)
		alone.stop()
		w.restart(alone)
		time.Sleep(10 * time.Second)
		w.overloadLimit()
	})
}

func TestAResetGivesOneClientItsQuotaAgainAndSurvivesARestart(t *testing.T) {
	const doc = `{"limits":[{"name":"l","rate":"5/d","key":["route"]}],"routes":[` +
		`{"name":"a","match":[{"path":"/a"}],"limits":["l"],"respond":{"status":200}},` +
		`{"name":"b","match":[{"path":"/b"}],"limits":["l"],"respond":{"status":200}}]}`
	bubble(t, scenario{seed: 1, nodes: 3}, func(w *world) {
		expect := func(when, path string, requests, want int) {
			got := 0
			for i := range requests {
				if w.get(w.machines[i%3], path) == http.StatusOK {
					got++
				}
			}
			if got != want {
				w.log.fail("%s, %d requests for %s are admitted, want %d", when, got, path, want)
			}
		}
		change := func(do func(context.Context, *api.Client) error) {
			ctx, cancel := w.ask()
			defer cancel()
			if err := do(ctx, w.machines[0].process.client); err != nil {
				w.log.fail("%v", err)
			}
			time.Sleep(2 * time.Second)
		}
		reset := func(ctx context.Context, c *api.Client) error {
			_, err := c.ResetLimit(ctx, api.LimitResetRequest{Limit: "l", Subject: map[string]string{"route": "a"}})
			return err
		}
		restartAll := func() {
			for _, m := range w.machines {
				m.stop()
			}
			for _, m := range w.machines {
				w.restart(m)
			}
			time.Sleep(20 * time.Second)
		}
		time.Sleep(10 * time.Second)
		change(func(ctx context.Context, c *api.Client) error {
			_, err := c.Apply(ctx, []byte(doc), api.ApplyOptions{})
			return err
		})
		expect("at first", "/a", 9, 5)
		expect("at first", "/b", 9, 5)
		change(reset)
		expect("after a reset", "/a", 9, 5)
		change(reset)
		restartAll()
		expect("after a reset and a restart", "/a", 2, 2)
		time.Sleep(2 * time.Second)
		restartAll()
		expect("after another restart", "/a", 9, 3)
		expect("without a reset", "/b", 9, 0)
	})
}
