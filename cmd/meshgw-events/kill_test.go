package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

// full is set at night: more load, and each fault several times.
func full() bool { return os.Getenv("MESHGW_FULL") != "" }

// mostAhead is how many events clients may be ahead of the service. Publishing is faster than delivery: without a bound,
// the wait for what was taken during one fault would pile up twice as much for the next.
const mostAhead = 2000

// load has clients that send the next event of their key once the last one was taken.
type load struct {
	t       *testing.T
	taken   atomic.Int64
	refused atomic.Int64
	stop    func() // returns when each client's last event was taken
}

func startLoad(t *testing.T, s *service, clients int, pause time.Duration, copies ...string) *load {
	t.Helper()
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{t: t, stop: func() { cancel(); running.Wait() }}
	t.Cleanup(l.stop)
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: clients}}
	for c := range clients {
		running.Go(func() {
			for n, at := 1, c; ctx.Err() == nil; time.Sleep(pause) {
				if delivered, _ := s.count(); int(l.taken.Load())-delivered > mostAhead {
					time.Sleep(10 * time.Millisecond)
					continue
				}
				for !l.send(client, copies[at%len(copies)], c, n) && t.Context().Err() == nil {
					l.refused.Add(1)
					at++ // a gateway has other copies to try, too
					time.Sleep(50 * time.Millisecond)
				}
				l.taken.Add(1)
				n++
			}
		})
	}
	return l
}

func (l *load) send(client *http.Client, url string, key, n int) bool {
	req, err := http.NewRequest(http.MethodPost, url+"/publish/orders", strings.NewReader(fmt.Sprintf("%d-%d", key, n)))
	if err != nil {
		l.t.Error(err)
		return true
	}
	req.Header.Set("Event-Key", strconv.Itoa(key))
	resp, err := client.Do(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return resp.StatusCode == http.StatusAccepted
}

// flows waits until events that are published now are delivered again.
func (l *load) flows(s *service) {
	l.t.Helper()
	before := l.taken.Load()
	poll.Within(l.t, patience, "events are taken again", func() error {
		if n := l.taken.Load() - before; n < 200 {
			return fmt.Errorf("%d", n)
		}
		return nil
	})
	s.waitFor(int(before) + 1)
}

func TestKilledPartsLoseNothing(t *testing.T) {
	t.Parallel()
	clients, pause, rounds := 8, 10*time.Millisecond, 1
	if full() {
		clients, pause, rounds = 32, 0, 5
	}
	for _, kind := range brokerKinds() {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := startService(t, nil)
			var broker interface {
				kill()
				start()
				signal(syscall.Signal)
			}
			var url string
			if *kafkaDir != "" {
				broker, url = &cluster, useRealKafka(t).url()
			} else {
				broker, url = startBroker(t, kind)
			}
			var copies [2]*process
			var urls []string
			for i := range copies {
				port := freePort(t)
				urls = append(urls, "http://"+address(port))
				copies[i] = startProcess(t, port, func() *exec.Cmd {
					return again(t, "copy", "--broker", url, "--listen", address(port), "--deliver", "orders=http://"+s.address)
				})
			}
			l := startLoad(t, s, clients, pause, urls...)
			l.flows(s)
			for range rounds {
				for i, fault := range []struct {
					name string
					do   func()
				}{
					{"a copy killed", func() { copies[0].kill(); copies[0].start() }},
					{"the other copy killed", func() { copies[1].kill(); copies[1].start() }},
					{"the broker killed", func() { broker.kill(); broker.start() }},
					{"the service restarted", func() { s.stop(); time.Sleep(time.Second); s.start() }},
					{"the broker frozen", func() {
						broker.signal(syscall.SIGSTOP)
						time.Sleep(5 * time.Second)
						broker.signal(syscall.SIGCONT)
					}},
				} {
					before, repeats, began := l.taken.Load(), s.repeats(), time.Now()
					fault.do()
					l.flows(s)
					t.Logf("%d %s: events flow after %v; of %d there were %d repeats", i, fault.name, time.Since(began).Round(time.Millisecond), l.taken.Load()-before, s.repeats()-repeats)
				}
			}
			l.stop()
			checkOrder(t, s.waitFor(int(l.taken.Load())))
			for _, url := range urls {
				p := &program{t: t, url: url}
				poll.Within(t, patience, "there are no dead letters", p.metric(`meshgw_events_dead_letters{topic="orders"} 0`))
			}
			t.Logf("%d events taken, %d refused, %d repeats", l.taken.Load(), l.refused.Load(), s.repeats())
		})
	}
}

// repeats returns how many events came again.
func (s *service) repeats() int {
	_, n := s.count()
	return n
}
