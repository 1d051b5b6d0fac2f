package main

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/meshgw/meshgw/test/poll"
)

func TestDeliveredInOrderByKey(t *testing.T) {
	t.Parallel()
	eachBroker(t, func(t *testing.T, b testBroker) {
		t.Helper()
		s := startService(t, nil)
		deliver := "orders=http://" + s.address + "/ship"
		p := start(t, "--broker", b.url(), "--deliver", deliver)
		start(t, "--broker", b.url(), "--deliver", deliver) // another copy
		var clients sync.WaitGroup
		for c := range 8 {
			clients.Go(func() {
				for n := 1; n <= 10; n++ {
					p.post("/publish/orders", fmt.Sprintf("%d-%d", c, n), fmt.Sprintf("Event-Key: key%%20%d", c), "Content-Type: text/plain").want(t, 202, "")
				}
			})
		}
		clients.Wait()
		got := s.waitFor(80)
		checkOrder(t, got)
		if d := got[0]; d.header.Get("Content-Type") != "text/plain" || d.header.Get("ce-source") != "/orders" || d.key != "key%20"+d.body[:1] {
			t.Errorf("got %+v", d)
		}

		const whole = `{"specversion":"1.0","id":"9","source":"s","type":"t","data":1}`
		p.post("/publish/orders", whole, "Content-Type: application/cloudevents+json").want(t, 202, "")
		p.post("/publish/orders", "binary", "Ce-Specversion: 1.0", "Ce-Id: caf%C3%A9", "Ce-Source: s", "Ce-Type: t", "Traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01").want(t, 202, "")
		for _, d := range s.waitFor(82) {
			switch {
			case d.key != "" && d.body != whole && d.body != "binary": // an earlier event, which may arrive twice when the second copy joins
			case d.body == whole && d.header.Get("Content-Type") == "application/cloudevents+json" && d.id == "":
			case d.body == "binary" && d.id == "caf%C3%A9" && d.header.Get("Content-Type") == "" && strings.HasPrefix(d.header.Get("Traceparent"), "00-0af7"):
			default:
				t.Errorf("got %+v", d)
			}
		}
	})
}

func TestOutageMakesNoDeadLetters(t *testing.T) {
	t.Parallel()
	eachBroker(t, func(t *testing.T, b testBroker) {
		t.Helper()
		s := startService(t, nil)
		p := start(t, "--broker", b.url(), "--deliver", "orders=http://"+s.address, "--attempts", "1")
		publish := func(from, to int) {
			for n := from; n <= to; n++ {
				p.post("/publish/orders", fmt.Sprintf("%d-%d", n%2, (n+1)/2), fmt.Sprintf("Event-Key: %d", n%2)).want(t, 202, "")
			}
		}
		publish(1, 4)
		s.waitFor(4)
		s.stop()
		publish(5, 8)
		poll.Within(t, patience, "delivery pauses", p.metric(`meshgw_events_paused{topic="orders"} 1`))
		s.start()
		s.waitFor(8)

		refused := 0
		s.answers(func(w http.ResponseWriter, _ string) {
			refused++
			if refused <= 3 {
				w.Header().Set("Retry-After", "0")
				w.WriteHeader([]int{429, 503}[refused%2])
			}
		})
		publish(9, 10)
		checkOrder(t, s.waitFor(10))
		poll.Within(t, patience, "there are no dead letters", p.metric(`meshgw_events_dead_letters_total{topic="orders"} 0`))
		poll.Within(t, patience, "nothing waits", p.metric(`meshgw_events_waiting{topic="orders"} 0`))
	})
}

func TestDeadLettersCanBeRetriedAndDropped(t *testing.T) {
	t.Parallel()
	eachBroker(t, func(t *testing.T, b testBroker) {
		t.Helper()
		s := startService(t, func(w http.ResponseWriter, body string) {
			switch {
			case strings.HasPrefix(body, "bad"):
				w.WriteHeader(http.StatusUnprocessableEntity)
				_, _ = io.WriteString(w, "no such article")
			case body == "broken":
				w.WriteHeader(http.StatusInternalServerError)
			}
		})
		p := start(t, "--broker", b.url(), "--deliver", "orders=http://"+s.address, "--attempts", "2")
		for _, body := range []string{"good", "bad1", "bad2", "broken"} {
			p.post("/publish/orders", body, "Event-Key: ann", "Ce-Specversion: 1.0", "Ce-Id: "+body, "Ce-Source: s", "Ce-Type: t").want(t, 202, "")
		}
		s.waitFor(1)
		poll.Within(t, patience, "three are dead", p.metric(`meshgw_events_dead_letters{topic="orders"} 3`))
		command := func(args ...string) string {
			t.Helper()
			var out strings.Builder
			if err := lettersAsTyped(t.Context(), append([]string{"--broker", b.url()}, args...), &out); err != nil {
				return err.Error()
			}
			return out.String()
		}
		expect := func(got string, want ...string) {
			t.Helper()
			for _, text := range want {
				if !strings.Contains(got, text) {
					t.Errorf("got %s, want %q", got, text)
				}
			}
		}
		expect(command("show", "orders"), "bad1", "bad2", "422 Unprocessable Entity: no such article", "broken", "500")
		expect(command("show", "orders-dead"), "bad1")
		expect(command("show", "orders", "bad1"), "key: ann", "source: s", "\nbad1\n")
		expect(command("drop", "orders"), "--all")
		expect(command("drop", "orders", "bad2"), "1 dropped")
		expect(command("drop", "orders", "bad2"), "no dead letter bad2")
		s.answers(nil)
		expect(command("retry", "orders", "--all"), "2 published to orders again")
		s.waitFor(3)
		expect(command("show", "orders"), "has no dead letters")
		poll.Within(t, patience, "no dead letter is left", p.metric(`meshgw_events_dead_letters{topic="orders"} 0`))
	})
}

func TestTheLargestEventCanBecomeADeadLetter(t *testing.T) {
	t.Parallel()
	s := startService(t, func(w http.ResponseWriter, body string) {
		if body != "next" {
			http.Error(w, strings.Repeat("a long reason ", 20), http.StatusBadRequest)
		}
	})
	nats := startNATS(t, server.Options{MaxPayload: 500})
	p := start(t, "--broker", nats.url(), "--deliver", "orders=http://"+s.address)
	for size := 500; p.post("/publish/orders", strings.Repeat("x", size), "Event-Key: ann").status != 202; {
		size--
	}
	p.post("/publish/orders", "next", "Event-Key: ann").want(t, 202, "")
	s.waitFor(1)
	var out strings.Builder
	if err := lettersAsTyped(t.Context(), []string{"--broker", nats.url(), "show", "orders"}, &out); err != nil || !strings.Contains(out.String(), "the log") {
		t.Errorf("got %s, %v; want a letter whose reason is in the log", &out, err)
	}
}

func TestLettersSayThatTheBrokerIsAway(t *testing.T) {
	t.Parallel()
	nats := startNATS(t, server.Options{})
	nats.stop()
	err := lettersAsTyped(t.Context(), []string{"--broker", nats.url(), "show", "orders"}, io.Discard)
	if want := "the broker is unavailable: no connection to " + nats.url(); err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestSecretsInTheURLOfAServiceAreNotLogged(t *testing.T) {
	t.Parallel()
	nats, s, port := startNATS(t, server.Options{}), startService(t, nil), freePort(t)
	s.stop()
	var log strings.Builder
	running := startProcess(t, port, func() *exec.Cmd {
		cmd := again(t, "copy", "--broker", nats.url(), "--listen", address(port), "--deliver", "orders=http://ann:secret@"+s.address+"/ship?key=secret")
		cmd.Stderr = &log
		return cmd
	})
	p := &program{t: t, url: "http://" + address(port)}
	p.post("/publish/orders", "one").want(t, 202, "")
	poll.Within(t, patience, "delivery pauses", p.metric(`meshgw_events_paused{topic="orders"} 1`))
	s.start()
	s.waitFor(1)
	running.kill()
	if text := log.String(); strings.Contains(text, "secret") || !strings.Contains(text, s.address+"/ship") {
		t.Errorf("want the URL without its secrets in:\n%s", text)
	}
}

// metric checks that /metrics has a line.
func (p *program) metric(line string) func() error {
	return func() error {
		r := p.do(http.MethodGet, "/metrics", nil)
		if !strings.Contains(r.body+"\n", line+"\n") {
			return fmt.Errorf("no %s in\n%s", line, r.body)
		}
		return nil
	}
}
