package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

func TestHeadersArriveAsTheyWereSentEvenAfterADeadLetter(t *testing.T) {
	t.Parallel()
	eachBroker(t, func(t *testing.T, b testBroker) {
		t.Helper()
		s := startService(t, func(w http.ResponseWriter, _ string) { w.WriteHeader(http.StatusBadRequest) })
		p := start(t, "--broker", b.url(), "--deliver", "orders=http://"+s.address, "--pass-header", "X-Request-Id,tracestate")
		sent := []string{
			"Ce-Specversion: 1.0", "Ce-Id: caf\xe9", "Ce-Source: /shop%2Feu", "Ce-Type: café", `Ce-Subject: "Q3" report 100%.pdf`,
			"Content-Type: multipart/mixed; boundary=a%20b", "Content-Encoding: br", "X-Request-Id: 7", "Tracestate: a=b",
		}
		p.publish("orders", "\x00\xff", append(sent, "Cookie: secret")...)
		poll.Within(t, patience, "it is a dead letter", p.metric(`meshgw_events_dead_letters{topic="orders"} 1`))
		s.answers(nil)
		lettersOutput(t, b.url(), "retry", "orders", "--all")
		got := s.waitFor(1)[0]
		for _, line := range append(sent, "Cookie: ") {
			if name, value, _ := strings.Cut(line, ": "); got.header.Get(name) != value {
				t.Errorf("%s is %q, want %q", name, got.header.Get(name), value)
			}
		}
	})
}

func TestAtOnceHoldsForEventsWithKeys(t *testing.T) {
	t.Parallel()
	eachBroker(t, func(t *testing.T, b testBroker) {
		t.Helper()
		var underWay, done atomic.Int32
		s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			if n := underWay.Add(1); n > 2 {
				t.Errorf("%d events are posted at once", n)
			}
			time.Sleep(5 * time.Millisecond) // the service's work
			underWay.Add(-1)
			done.Add(1)
		}))
		t.Cleanup(s.Close)
		p := start(t, "--broker", b.url())
		for n := range 40 {
			p.publish("orders", "job", fmt.Sprint("Event-Key: ", n))
		}
		start(t, "--broker", b.url(), "--deliver", "orders="+s.URL, "--at-once", "2")
		poll.Within(t, patience, "all are delivered", atLeast(40, func() int { return int(done.Load()) }))
	})
}

func TestAnEventThatFailsAloneDoesNotBlockItsKey(t *testing.T) {
	t.Parallel()
	eachBroker(t, func(t *testing.T, b testBroker) {
		t.Helper()
		var failed atomic.Int32
		s := startService(t, func(w http.ResponseWriter, body string) {
			if body == "bad" {
				failed.Add(1)
				w.WriteHeader(http.StatusBadGateway)
			}
		})
		p := start(t, "--broker", b.url(), "--deliver", "orders=http://"+s.address, "--attempts", "2")
		p.publish("orders", "bad", "Event-Key: ann")
		p.publish("orders", "next", "Event-Key: ann")
		poll.Within(t, patience, "it looks like an outage", atLeast(3, func() int { return int(failed.Load()) }))
		poll.Within(t, patience, "there is no dead letter yet", p.metric(`meshgw_events_dead_letters_total{topic="orders"} 0`))
		p.publish("orders", "other")
		s.waitFor(2)
		poll.Within(t, patience, "there is a dead letter", p.metric(`meshgw_events_dead_letters{topic="orders"} 1`))
	})
}

func atLeast(want int, count func() int) func() error {
	return func() error {
		if n := count(); n < want {
			return fmt.Errorf("%d of %d", n, want)
		}
		return nil
	}
}

// whileOthersPublish calls do while other clients publish to topic, and fails if any of their events is refused.
func whileOthersPublish(p *program, topic string, do func()) {
	p.t.Helper()
	p.publish(topic, "plain", "Event-Key: ann")
	var clients sync.WaitGroup
	var done atomic.Bool
	for range 4 {
		clients.Go(func() {
			for !done.Load() {
				p.post("/publish/"+topic, "plain", "Event-Key: ann").want(p.t, 202, "")
			}
		})
	}
	do()
	done.Store(true)
	clients.Wait()
}
