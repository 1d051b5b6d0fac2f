package main

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// service takes events. It can go away and come back.
type service struct {
	t       *testing.T
	address string
	server  *httptest.Server

	mu     sync.Mutex
	answer func(w http.ResponseWriter, body string) // nil for 204
	got    []delivery
	bodies map[string]bool // of got
}

type delivery struct {
	id, key string
	header  http.Header
	body    string
}

func startService(t *testing.T, answer func(w http.ResponseWriter, body string)) *service {
	t.Helper()
	s := &service{t: t, address: address(freePort(t)), answer: answer, bodies: map[string]bool{}}
	s.start()
	t.Cleanup(s.stop)
	return s
}

func (s *service) start() {
	s.t.Helper()
	l, err := rig.Listen(s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	s.server = httptest.NewUnstartedServer(s)
	s.server.Listener.Close()
	s.server.Listener = l
	s.server.Start()
}

func (s *service) stop() {
	s.server.CloseClientConnections()
	s.server.Close()
}

// ServeHTTP notes what it takes.
func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	recorder := httptest.NewRecorder()
	recorder.Code = http.StatusNoContent
	if s.answer != nil {
		s.answer(recorder, string(body))
	}
	if recorder.Code/100 == 2 {
		s.got = append(s.got, delivery{r.Header.Get("ce-id"), r.Header.Get("event-key"), r.Header, string(body)})
		s.bodies[string(body)] = true
	}
	maps.Copy(w.Header(), recorder.Header())
	w.WriteHeader(recorder.Code)
	_, _ = recorder.Body.WriteTo(w)
}

func (s *service) answers(answer func(w http.ResponseWriter, body string)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answer = answer
}

func (s *service) taken() []delivery {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]delivery(nil), s.got...)
}

// count returns how many different bodies the service has taken, and how many came again.
func (s *service) count() (different, repeats int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.bodies), len(s.got) - len(s.bodies)
}

// waitFor waits until the service has taken n different bodies.
func (s *service) waitFor(n int) []delivery {
	s.t.Helper()
	poll.Within(s.t, patience, fmt.Sprintf("the service gets %d events", n), func() error {
		if has, _ := s.count(); has < n {
			return fmt.Errorf("it has %d", has)
		}
		return nil
	})
	return s.taken()
}

// checkOrder fails if the bodies of a key, which are KEY-NUMBER, came in another order. Repeats may come later.
func checkOrder(t *testing.T, got []delivery) {
	t.Helper()
	last := map[string]int{}
	for _, d := range got {
		key, number, _ := strings.Cut(d.body, "-")
		n := 0
		fmt.Sscan(number, &n)
		if n > last[key]+1 {
			t.Errorf("%s came after %d", d.body, last[key])
		}
		last[key] = max(n, last[key])
	}
}
