package scalesim

import (
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func platforms() []platform {
	return []platform{
		{name: "process"},
		{name: "docker name", address: byName},
		{name: "docker name with HTTP2", address: byName, checked: true, http2: true, async: true},
		{name: "kubernetes", address: bySet, async: true},
		{name: "kubernetes with check", address: bySet, checked: true, async: true},
		{name: "port forwarder", front: closes, async: true},
		{name: "port forwarder with HTTP2", front: closes, http2: true},
		{name: "ingress with check", front: answers502, checked: true, async: true},
		{name: "ingress", front: answers502},
	}
}

// cyclesOn returns how many cycles to run. The full size takes some seconds for each platform.
func cyclesOn(p platform) int {
	switch {
	case testing.Short():
		return 3
	case os.Getenv("MESHGW_FULL") != "" || p.name == "kubernetes":
		return 200
	}
	return 20
}

// Each cycle has requests at random nodes and moments: shortly before the stop, during it, and after it.
func TestNoRequestIsLostInCyclesOfStopAndStart(t *testing.T) {
	t.Parallel()
	for i, p := range platforms() {
		cycles := cyclesOn(p)
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			simulate(t, 3, p, func(m *mesh) {
				random, sent := rand.New(rand.NewPCG(uint64(i), 0)), 0
				for m.service.stopped.Load() < int64(cycles) && !m.t.Failed() {
					if sent > 100*cycles {
						m.t.Fatalf("only %d stops after %d requests", m.service.stopped.Load(), sent)
					}
					time.Sleep(idle + time.Duration(random.Int64N(int64(4*time.Second))))
					var all sync.WaitGroup
					for range 1 + random.IntN(3) {
						after, node, http2, size := time.Duration(random.Int64N(int64(time.Second))), random.IntN(3), random.IntN(2) == 0, 1<<(6*random.IntN(4))
						sent++
						all.Go(func() {
							time.Sleep(after)
							if err := m.post(node, http2, size); err != nil {
								m.t.Errorf("after %d stops: %v", m.service.stops.Load(), err)
							}
						})
					}
					all.Wait()
				}
				m.t.Logf("%d requests, %d calls of stop, %d calls of start", sent, m.service.stops.Load(), m.service.starts.Load())
			})
		})
	}
}

func TestANodeThatJoinsDuringAStopWaitsForTheRestart(t *testing.T) {
	t.Parallel()
	for joining := 1; joining < 4; joining++ { // some names come before the first node in the order
		simulate(t, 1, platform{checked: true}, func(m *mesh) {
			m.awaitStopCall(1)
			m.start(joining)
			if m.service.stopped.Load() > 0 {
				m.t.Fatal("the stop was over before the node was ready")
			}
			m.serves(joining)
		})
	}
}

// No probe can tell that this service is stopped.
func TestANodeRemembersAStopAfterItsRestart(t *testing.T) {
	t.Parallel()
	simulate(t, 1, platform{front: answers502}, func(m *mesh) {
		m.awaitStopped(1)
		m.nodes[0].stop()
		m.start(0)
		time.Sleep(time.Second)
		m.serves(0)
	})
}

func TestAnotherNodeStartsWhatANodeStoppedBeforeItLeft(t *testing.T) {
	t.Parallel()
	simulate(t, 1, platform{front: answers502}, func(m *mesh) {
		m.awaitStopped(1)
		m.start(1)
		m.nodes[0].stop()
		m.serves(1)
	})
}

func TestAServiceInUseIsNeitherStoppedNorStarted(t *testing.T) {
	t.Parallel()
	simulate(t, 3, platform{checked: true}, func(m *mesh) {
		for range 20 {
			m.serves(0)
		}
		m.serves(1)
		m.serves(2)
		if starts, stops := m.service.starts.Load(), m.service.stops.Load(); starts+stops > 0 {
			m.t.Errorf("%d starts and %d stops, want none", starts, stops)
		}
	})
}

func TestAServiceThatWasStartedByOtherMeansIsStoppedAgain(t *testing.T) {
	t.Parallel()
	for _, p := range []platform{{}, {address: bySet}, {front: answers502, checked: true}} {
		simulate(t, 3, p, func(m *mesh) {
			m.awaitStopped(1)
			time.Sleep(5 * idle)
			if n := m.service.stops.Load(); n != 1 {
				m.t.Errorf("%+v: %d stops of a service that stays down, want 1", p, n)
			}
			m.service.open()
			began := time.Now()
			m.awaitStopCall(2)
			if took := time.Since(began); took < idle || took > 2*idle+time.Second {
				m.t.Errorf("%+v: stopped after %v, want soon after %v", p, took, idle)
			}
		})
	}
}

func TestAWaitingRequestFollowsANewTable(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ change, table, want string }{
		{"another address", strings.Replace(platform{}.routes(), fixedIP, "10.2.0.3", 1), ""},
		{"no on_demand", "upstreams: [{name: thumbs, endpoints: ['http://10.2.0.3']}]\nroutes: [{name: thumbs, upstream: thumbs}]", ""},
		{"no upstream", "routes: [{name: thumbs, respond: {status: 404}}]", "removed from the route table"},
	} {
		simulate(t, 2, platform{address: byName}, func(m *mesh) {
			m.awaitStopped(1)
			m.service.broken.Store(true)
			result := make(chan error)
			go func() { result <- m.post(1, false, 1<<18) }()
			time.Sleep(time.Second)
			m.service.open()
			m.net.Name("thumbs") // only the new table leads there
			time.Sleep(time.Second)
			began := time.Now()
			m.apply(c.table)
			err := <-result
			if took := time.Since(began); took > takesTime+time.Second || (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
				m.t.Errorf("%s: got %v after %v, want %q", c.change, err, took, c.want)
			}
		})
	}
}

func TestANameIsFoundSoonAfterItExistsAgain(t *testing.T) {
	t.Parallel()
	for _, absent := range []time.Duration{time.Second, time.Minute} { // its last address is kept for 30 s
		simulate(t, 1, platform{address: byName, checked: true, async: true}, func(m *mesh) {
			m.awaitStopped(1)
			time.Sleep(absent)
			began := time.Now()
			m.serves(0)
			if late := time.Since(began) - 2*takesTime; late > 500*time.Millisecond {
				m.t.Errorf("after %v without the name, the request was %v late", absent, late)
			}
		})
	}
}

func TestTheWaitForAStartIsNoIdleTime(t *testing.T) {
	t.Parallel()
	simulate(t, 1, platform{}, func(m *mesh) {
		m.awaitStopped(1)
		m.service.broken.Store(true)
		started := make(chan time.Time, 1)
		time.AfterFunc(3*idle, func() {
			m.service.open()
			started <- time.Now()
		})
		resp, err := m.client(false).Get("http://" + ipOf(0) + ":8080/") // answered at once, between two looks at the use
		if err != nil {
			m.t.Fatal(err)
		}
		resp.Body.Close()
		m.awaitStopCall(2)
		if ran := time.Since(<-started); ran < idle-100*time.Millisecond {
			m.t.Errorf("stopped %v after its start, want %v", ran, idle)
		}
	})
}

func TestAnUpstreamOnTrialIsStartedButNotStopped(t *testing.T) {
	t.Parallel()
	simulate(t, 2, platform{}, func(m *mesh) {
		m.awaitStopped(1)
		m.apply("routes: [{name: thumbs, respond: {status: 404}}]")
		options := api.ApplyOptions{Prune: true, Trial: &api.TrialOptions{Steps: "50%", By: "request"}}
		if _, err := m.nodes[0].admin.Apply(m.t.Context(), []byte(platform{}.routes()), options); err != nil {
			m.t.Fatal(err)
		}
		m.await("a request is served by the table on trial", func() bool { return m.post(1, false, 10) == nil })
		time.Sleep(5 * idle)
		if starts, stops := m.service.starts.Load(), m.service.stops.Load(); starts != 1 || stops != 1 {
			m.t.Errorf("%d starts and %d stops, want 1 start and only the stop before the trial", starts, stops)
		}
	})
}
