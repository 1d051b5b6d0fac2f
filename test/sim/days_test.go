package sim

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

// TestTheSecondDayIsLikeTheFirst lets a mesh serve users with a limit per day for two days. Unless
// MESHGW_FULL is set, only the wall clock goes on for most of each day.
func TestTheSecondDayIsLikeTheFirst(t *testing.T) {
	skipIfShort(t)
	s := draw(1)
	s.nodes = 3
	bubble(t, s, func(w *world) {
		w.applyDailyLimit()
		first := w.day("first")
		second := w.day("second")
		if w.failed() {
			return
		}
		if second.slowest > first.slowest+10*time.Millisecond {
			w.log.fail("a request waited %v on the second day, %v on the first", second.slowest, first.slowest)
		}
		if second.goroutines > first.goroutines+5 {
			w.log.fail("there are %d goroutines after the second day, %d after the first", second.goroutines, first.goroutines)
		}
		if second.memory > first.memory*11/10+4<<20 {
			w.log.fail("%d KB of memory are in use after the second day, %d after the first", second.memory>>10, first.memory>>10)
		}
	})
}

// dayCost is what a day was like.
type dayCost struct {
	slowest    time.Duration // response
	memory     int           // bytes at its end
	goroutines int
}

const usersPerDay = 1500

func (w *world) applyDailyLimit() {
	const doc = `{"limits":[{"name":"day","rate":"100/d","key":["header:x-user"]}],` +
		`"routes":[{"name":"limited","match":[{"path":"/"}],"limits":["day"],"respond":{"status":200}}]}`
	ctx, cancel := w.ask()
	defer cancel()
	if _, err := w.machines[0].process.client.Apply(ctx, []byte(doc), api.ApplyOptions{}); err != nil {
		w.log.fail("the limit is not applied: %v", err)
		return
	}
	w.within(5*time.Second, "all tables are equal", w.equalTables)
	time.Sleep(5 * time.Second)
}

// day has new users send a request each, and one user more than a day allows. Then it ends.
func (w *world) day(name string) (c dayCost) {
	begun := time.Now()
	clients := make([]*http.Client, len(w.machines))
	for i := range clients {
		transport := &http.Transport{MaxIdleConnsPerHost: 100, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return w.operator.Dial(ctx, addr) }}
		clients[i] = &http.Client{Timeout: 10 * time.Second, Transport: transport}
		defer transport.CloseIdleConnections()
	}
	heavy := name + "-heavy" // limits refill by the time that really passes
	var mu sync.Mutex
	answers := map[int]int{}
	ask := func(i int, user string) {
		r, _ := http.NewRequestWithContext(w.t.Context(), http.MethodGet, "http://"+net.JoinHostPort(w.machines[i%len(clients)].ip, httpPort)+"/", nil)
		r.Header.Set("x-user", user)
		asked, status := time.Now(), 0
		if resp, err := clients[i%len(clients)].Do(r); err == nil {
			_ = resp.Body.Close()
			status = resp.StatusCode
		}
		mu.Lock()
		defer mu.Unlock()
		c.slowest = max(c.slowest, time.Since(asked))
		answers[status]++
		if user != heavy && status != http.StatusOK {
			w.log.fail("%s day: user %s got status %d after %v", name, user, status, time.Since(asked))
		}
	}
	var users sync.WaitGroup
	for of := range 20 {
		users.Go(func() {
			for i := range usersPerDay / 20 {
				ask(i, fmt.Sprint(name, "-", of, "-", i))
				time.Sleep(100 * time.Millisecond)
			}
		})
	}
	users.Wait()
	answers = map[int]int{}
	for i := range 130 {
		ask(i, heavy)
	}
	if n := answers[http.StatusOK]; n < 95 || n > 105 {
		w.log.fail("%s day: a user with 100 requests a day got %d", name, n)
	}
	w.pass(24*time.Hour - time.Since(begun))
	runtime.GC()
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	c.memory, c.goroutines = int(memory.HeapAlloc), runtime.NumGoroutine()
	w.log.logf("the %s day: %+v", name, c)
	return c
}

// pass lets time pass.
func (w *world) pass(d time.Duration) {
	if os.Getenv("MESHGW_FULL") == "" {
		const awake = 2 * time.Minute
		for _, m := range w.machines {
			m.clock.Add(int64(d - awake))
		}
		d = awake
	}
	time.Sleep(d)
}
