package deliver_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/deliver"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/inorder"
)

// failure is a response. The zero status closes the connection.
type failure struct {
	status  int
	gateway string
}

var (
	accepted = failure{status: 204}
	// unclear are the responses that either an outage or a bad event can cause.
	unclear = []failure{{}, {502, ""}, {504, ""}, {502, "upstream_reset"}, {504, "upstream_timeout"}, {404, "no_route"}, {401, "unauthenticated"}}
	busy    = []failure{{429, ""}, {503, ""}, {503, "no_healthy_upstream"}, {502, "connect_failure"}}
)

// topic stands in for a broker and a service. Like a broker, it hands out only Held events at a time.
type topic struct {
	*deliver.Deliverer
	answer func(n int, since time.Duration) failure
	began  time.Time
	jobs   *inorder.Queue
	held   chan struct{}
	posts  atomic.Int64
}

func (*topic) Publish(context.Context, string, *event.Event) error { return nil }
func (*topic) Ping(context.Context) error                          { return nil }
func (*topic) Close()                                              {}

func (p *topic) RoundTrip(r *http.Request) (*http.Response, error) {
	httptrace.ContextClientTrace(r.Context()).GotConn(httptrace.GotConnInfo{})
	p.posts.Add(1)
	n, _ := strconv.Atoi(r.Header.Get("ce-id"))
	time.Sleep(time.Duration(1+n*7%20) * time.Millisecond) // responses overtake each other
	f := p.answer(n, time.Since(p.began))
	if f.status == 0 {
		return nil, io.EOF
	}
	return &http.Response{StatusCode: f.status, Header: http.Header{"X-Meshgw-Error": {f.gateway}}, Body: http.NoBody}, nil
}

// load describes the events of a test.
type load struct {
	count  int
	every  time.Duration
	keys   int // 0 for events without a key
	atOnce int
	typeOf func(n int) string
}

// run delivers a load for an hour of virtual time.
func run(t *testing.T, l load, answer func(n int, since time.Duration) failure) (delivered, dead, posts int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		p := &topic{answer: answer, began: time.Now(), jobs: inorder.New()}
		p.Deliverer = deliver.New(deliver.Settings{
			URL: "http://service.test", AtOnce: max(l.atOnce, 1), Attempts: 8, Timeout: time.Minute, Broker: p, Log: slog.New(slog.DiscardHandler),
		})
		p.SetTransport(p)
		p.held = make(chan struct{}, p.Held())
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		for n := range l.count {
			e := &event.Event{Attributes: []event.Attribute{{Name: "id", Value: strconv.Itoa(n)}}}
			if l.keys > 0 {
				e.Key = strconv.Itoa(n % l.keys)
			}
			if l.typeOf != nil {
				e.Attributes = append(e.Attributes, event.Attribute{Name: "type", Value: l.typeOf(n)})
			}
			p.held <- struct{}{}
			p.jobs.Add(e.Key, func() {
				_ = p.Deliver(ctx, e)
				<-p.held
			})
			time.Sleep(l.every + time.Microsecond)
		}
		p.jobs.Wait()
		delivered, dead, posts = int(p.Stats.Delivered.Load()), int(p.Stats.Dead.Load()), int(p.posts.Load())
	})
	return delivered, dead, posts
}

func TestNoKindOfOutageMakesDeadLetters(t *testing.T) {
	outages := map[string]func(since time.Duration) bool{
		"from the start": func(since time.Duration) bool { return since < time.Minute },
		"under load":     func(since time.Duration) bool { return since > 30*time.Millisecond && since < time.Minute },
		"crash loop": func(since time.Duration) bool {
			return since < 100*time.Second && since%(20*time.Second) > 300*time.Millisecond
		},
	}
	for _, f := range append(unclear, busy...) {
		for name, down := range outages {
			for _, l := range []load{{count: 1}, {count: 300, atOnce: 64}, {count: 300, keys: 16, atOnce: 64}, {count: 100, keys: 10, atOnce: 64, every: time.Second}} {
				if f.status/100 == 4 && f.gateway != "" && name == "crash loop" {
					continue // routes and credentials don't come and go
				}
				delivered, dead, _ := run(t, l, func(_ int, since time.Duration) failure {
					if down(since) {
						return f
					}
					return accepted
				})
				if delivered != l.count {
					t.Errorf("%v, %s, %+v: %d delivered and %d dead", f, name, l, delivered, dead)
				}
			}
		}
	}
}

func TestLoadSheddingMakesNoDeadLetters(t *testing.T) {
	for _, f := range busy {
		var mu sync.Mutex
		random := rand.New(rand.NewPCG(1, 2))
		delivered, dead, _ := run(t, load{count: 300, atOnce: 64}, func(n int, since time.Duration) failure {
			mu.Lock()
			defer mu.Unlock()
			if random.IntN(10) < 5 || (n == 0 && since < 5*time.Minute) {
				return f
			}
			return accepted
		})
		if delivered != 300 {
			t.Errorf("%v: %d delivered and %d dead", f, delivered, dead)
		}
	}
}

func TestEventsThatFailWhileOthersSucceedBecomeDeadLetters(t *testing.T) {
	for _, f := range unclear {
		for _, test := range []struct {
			name string
			load load
			bad  func(n int) bool
		}{
			{"one in a burst", load{count: 20, atOnce: 64}, func(n int) bool { return n == 3 }},
			{"one, with one request at a time", load{count: 20, atOnce: 1}, func(n int) bool { return n == 0 }},
			{"one that blocks its key", load{count: 20, keys: 2, atOnce: 64}, func(n int) bool { return n == 0 }},
			{"several, then silence", load{count: 50, atOnce: 64, every: 20 * time.Millisecond}, func(n int) bool { return n < 3 }},
			{"several in a short burst", load{count: 50, atOnce: 64, every: 2 * time.Millisecond}, func(n int) bool { return n%10 == 3 }},
			{"several in a slow topic", load{count: 20, atOnce: 64, every: time.Minute}, func(n int) bool { return n < 3 }},
			{"more than are held", load{count: 2000, atOnce: 64, every: time.Millisecond}, func(n int) bool { return n%3 == 0 && n < 1200 }},
		} {
			t.Run(fmt.Sprint(f, test.name), func(t *testing.T) {
				bad := 0
				for n := range test.load.count {
					if test.bad(n) {
						bad++
					}
				}
				delivered, dead, _ := run(t, test.load, func(n int, _ time.Duration) failure {
					if test.bad(n) {
						return f
					}
					return accepted
				})
				if delivered != test.load.count-bad || dead != bad {
					t.Errorf("%d delivered and %d dead, want %d dead", delivered, dead, bad)
				}
			})
		}
	}
}

func TestANewTypeWaitsWhileNoEventHasARoute(t *testing.T) {
	typeOf := func(n int) string { return []string{"paid", "viewed", "sent"}[n%3] }
	for _, f := range []failure{{404, "no_route"}, {401, "unauthenticated"}} {
		for _, keys := range []int{0, 1, 2} {
			l := load{count: 6, keys: keys, atOnce: 64, every: 10 * time.Second, typeOf: typeOf}
			delivered, dead, _ := run(t, l, func(_ int, since time.Duration) failure {
				if since > time.Second && since < 5*time.Minute {
					return f
				}
				return accepted
			})
			if delivered != l.count {
				t.Errorf("%v, %d keys: %d delivered and %d dead", f, keys, delivered, dead)
			}
		}
	}
}

func TestANewTypeWithoutARouteDoesNotBlockItsKey(t *testing.T) {
	for _, test := range []struct {
		name   string
		load   load
		viewed func(n int) bool
		want   int
	}{
		{"every second event of one key", load{count: 20, keys: 1}, func(n int) bool { return n%2 == 1 }, 10},
		{"many events in a row", load{count: 20, keys: 1}, func(n int) bool { return n > 0 && n < 19 }, 18},
		{"all keys at once", load{count: 48, keys: 16, atOnce: 64}, func(n int) bool { return n/16 == 1 }, 16},
		{"a slow topic", load{count: 20, keys: 2, every: time.Minute}, func(n int) bool { return n%2 == 0 }, 10},
		{"every third event of few keys", load{count: 300, keys: 2, atOnce: 64}, func(n int) bool { return n%3 == 2 }, 100},
		{"every third event of many keys", load{count: 300, keys: 16, atOnce: 64}, func(n int) bool { return n%3 == 2 }, 100},
	} {
		test.load.typeOf = func(n int) string { return map[bool]string{true: "viewed", false: "paid"}[test.viewed(n)] }
		delivered, dead, _ := run(t, test.load, func(n int, _ time.Duration) failure {
			if test.viewed(n) {
				return failure{404, "no_route"}
			}
			return accepted
		})
		if delivered != test.load.count-test.want || dead != test.want {
			t.Errorf("%s: %d delivered and %d dead, want %d dead", test.name, delivered, dead, test.want)
		}
	}
}

func TestErrorsOfTheServiceMakeDeadLettersInAQuietTopic(t *testing.T) {
	for status, want := range map[int]int{400: 1, 404: 1, 500: 8} {
		if _, dead, posts := run(t, load{count: 1}, func(int, time.Duration) failure { return failure{status: status} }); dead != 1 || posts != want {
			t.Errorf("%d: %d dead after %d attempts, want 1 after %d", status, dead, posts, want)
		}
	}
}

// In a backlog, every key soon waits behind a bad event. The events that could show that the service works must not all
// be used up by then.
func TestBadEventsInABacklogDoNotBlockEveryKey(t *testing.T) {
	for _, f := range []failure{{502, ""}, {404, "no_route"}} {
		for _, test := range []struct{ keys, oneIn int }{{16, 4}, {16, 30}, {4, 30}} {
			const count = 600
			random, bad := rand.New(rand.NewPCG(1, 2)), map[int]bool{}
			for range count / test.oneIn {
				bad[random.IntN(count)] = true
			}
			delivered, dead, _ := run(t, load{count: count, keys: test.keys, atOnce: 64}, func(n int, _ time.Duration) failure {
				if bad[n] {
					return f
				}
				return accepted
			})
			// A bad event at the very end has no later event to be compared with, so it waits, and so does its key.
			if delivered+dead < count-count/10 || dead > len(bad) {
				t.Errorf("%v, %+v: %d delivered and %d dead, of %d with %d bad", f, test, delivered, dead, count, len(bad))
			}
		}
	}
}
