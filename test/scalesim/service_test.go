package scalesim

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
)

// platform says how a scheduler runs the service.
type platform struct {
	name    string
	address addressing
	front   front
	checked bool // the upstream has a health check
	http2   bool // the service speaks HTTP/2
	async   bool // the webhooks answer before the work is done
}

// addressing is how nodes find the service.
type addressing int

const (
	fixed  addressing = iota
	byName            // each start has a new address, and the name does not exist in between
	bySet             // the same with an endpoint set, which is empty in between
)

// front is what the address of a stopped service does with a connection.
type front int

const (
	refuses front = iota
	closes
	answers502
)

const (
	idle      = 2 * time.Second
	takesTime = 700 * time.Millisecond // a start or a stop; the service answers until the stop is over
	fixedIP   = "10.1.0.1"
)

func (p platform) routes() string {
	url, more := [...]string{"http://" + fixedIP, "http://thumbs", "set+http://thumbs"}[p.address], ""
	if p.checked {
		more += ", health_check: {path: /healthz}"
	}
	if p.http2 {
		more += ", protocol: h2c"
	}
	return fmt.Sprintf(`
upstreams: [{name: thumbs, endpoints: [{url: %q}], on_demand: {start: "http://scaler/up", stop: "http://scaler/down", idle: %v}%s}]
routes: [{name: thumbs, upstream: thumbs}]`, url, idle, more)
}

// service is the service with its scheduler. The scheduler does not order its calls, so a start during a stop is lost.
type service struct {
	platform
	mesh          *mesh
	starts, stops atomic.Int64 // calls of the webhooks
	stopped       atomic.Int64 // completed stops
	broken        atomic.Bool  // starts come to nothing
	work          sync.WaitGroup

	mu     sync.Mutex // guards the rest
	runs   bool
	closed bool
	ips    int
	server *http.Server // of the service, or of what is in front of it
}

func (s *service) webhook(_ context.Context, url string) error {
	calls, do := &s.stops, s.shut
	if strings.HasSuffix(url, "/up") {
		calls, do = &s.starts, s.open
	}
	calls.Add(1)
	s.mu.Lock()
	needless := s.runs == (calls == &s.starts)
	s.mu.Unlock()
	if needless || s.broken.Load() {
		return nil
	}
	done := make(chan struct{})
	s.work.Go(func() {
		time.Sleep(takesTime)
		do()
		close(done)
	})
	if !s.async {
		<-done
	}
	return nil
}

// open starts the service.
func (s *service) open() {
	s.mu.Lock()
	if s.runs || s.closed {
		s.mu.Unlock()
		return
	}
	ip := fixedIP
	if s.address != fixed {
		s.ips++
		ip = fmt.Sprintf("10.2.%d.%d", s.ips/200, 1+s.ips%200)
	}
	s.runs = true
	s.listen(ip, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body)
		if r.Method == http.MethodPost {
			time.Sleep(takesTime) // so a request that reaches a stopping service dies with it
		}
		fmt.Fprint(w, n)
	})})
	s.mu.Unlock()
	s.announce(ip)
}

// shut ends the service and its connections.
func (s *service) shut() {
	s.mu.Lock()
	s.runs = false
	switch _ = s.server.Close(); s.front {
	case closes:
		s.listen(fixedIP, &http.Server{ConnState: func(c net.Conn, _ http.ConnState) { _ = c.Close() }})
	case answers502:
		s.listen(fixedIP, &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) })})
	case refuses:
	}
	s.mu.Unlock()
	s.announce()
	s.stopped.Add(1)
}

// listen replaces the server. s.mu is held.
func (s *service) listen(ip string, server *http.Server) {
	if s.server != nil {
		_ = s.server.Close()
	}
	ln, err := s.mesh.net.Host(ip).ListenStream(ip + ":80")
	if err != nil {
		s.mesh.t.Error(err)
		return
	}
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	s.server = server
	go server.Serve(ln)
}

func (s *service) announce(ips ...string) {
	switch s.address {
	case byName:
		s.mesh.net.Name("thumbs", ips...)
	case bySet:
		set := api.EndpointSetRequest{Name: "thumbs", Addresses: []string{}}
		for _, ip := range ips {
			set.Addresses = append(set.Addresses, ip+":80")
		}
		if _, err := s.mesh.nodes[0].admin.PutEndpointSet(context.Background(), set); err != nil {
			s.mesh.t.Error(err)
		}
	case fixed:
	}
}

// close ends the service for good.
func (s *service) close() {
	s.broken.Store(true)
	s.work.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.server != nil {
		_ = s.server.Close()
	}
}

// awaitStopCall waits until the stop webhook has been called so often.
func (m *mesh) awaitStopCall(calls int) {
	m.t.Helper()
	m.await("the stop is called", func() bool { return m.service.stops.Load() >= int64(calls) })
}

// awaitStopped waits until the service has ended so often.
func (m *mesh) awaitStopped(times int) {
	m.t.Helper()
	m.await("the service has ended", func() bool { return m.service.stopped.Load() >= int64(times) })
}
