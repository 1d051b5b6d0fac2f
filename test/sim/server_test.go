package sim

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/meshtest"
)

// A server is an HTTP service that upstreams use as an endpoint. It names itself in the response header X-Server.
// The request header X-Hold, a duration, delays the response. The request header X-Close makes the server close the
// connection after the response.
type server struct {
	place
	traffic *traffic
	index   int
	host    *meshtest.Host // nil while the server refuses connections

	requests atomic.Int64 // counted while the server is flaky
	queues   sync.Map     // from a path to the *queue that limits the capacity for it

	checkQueue atomic.Pointer[queue] // the queue in which health checks wait, if any
}

func (tr *traffic) startServers() {
	for i, p := range tr.shape.servers {
		s := &server{place: p, traffic: tr, index: i}
		s.listen()
		tr.servers = append(tr.servers, s)
	}
}

func (tr *traffic) stopServers() {
	for _, s := range tr.servers {
		s.kill()
	}
}

// endpoint returns the server as an endpoint of an upstream.
func (s *server) endpoint() routetable.Endpoint {
	return routetable.Endpoint{URL: "http://" + s.ip + ":80", Region: s.traffic.shape.regions[s.region]}
}

// become changes the server's state. A server recovers from a hang by a restart.
func (s *server) become(state serverState) {
	before := s.traffic.model.now().servers[s.index]
	if before == state {
		return
	}
	s.traffic.log.logf("server %s %s", s.ip, state)
	s.traffic.change(func(t *truth) { t.servers[s.index] = state })
	if state == serverRefusing || before == serverHung {
		s.kill()
	}
	if state != serverRefusing && s.host == nil {
		s.listen()
	}
}

func (s *server) kill() {
	if s.host != nil {
		s.host.Kill()
		s.host = nil
	}
}

func (s *server) listen() {
	tr := s.traffic
	s.host = tr.net.Host(s.ip)
	l, err := s.host.ListenStream(s.ip + ":80")
	if err != nil {
		tr.t.Fatal(err)
	}
	tr.goroutines.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			tr.goroutines.Go(func() { s.serve(c) })
		}
	})
}

// statusFor returns the status of the response to a request, or zero if the server does not respond.
func (s *server) statusFor(req *http.Request) int {
	state := s.traffic.model.now().servers[s.index]
	isCheck := req.URL.Path == "/healthz"
	switch {
	case state == serverHung, state == serverStuck && !isCheck:
		return 0
	case state == serverFailing, state == serverUnavailable && !isCheck:
		return http.StatusServiceUnavailable
	case state == serverMisreporting && isCheck:
		return http.StatusNotFound
	case isCheck:
		return http.StatusOK
	case state == serverErroring, state == serverFlaky && s.requests.Add(1)%20 == 0:
		return http.StatusInternalServerError
	}
	return http.StatusOK
}

func (s *server) serve(c net.Conn) {
	defer func() { _ = c.Close() }()
	in := bufio.NewReaderSize(c, 512)
	for {
		req, err := http.ReadRequest(in)
		if err != nil {
			return
		}
		code := s.statusFor(req)
		if code == 0 {
			_, _ = io.Copy(io.Discard, in)
			return
		}
		if q, ok := s.queues.Load(req.URL.Path); ok && code == http.StatusOK {
			code = q.(*queue).serve()
		}
		if q := s.checkQueue.Load(); q != nil && req.URL.Path == "/healthz" {
			q.await()
		}
		status := fmt.Sprint(code, " ", http.StatusText(code))
		if hold, err := time.ParseDuration(req.Header.Get("X-Hold")); err == nil {
			time.Sleep(hold)
		}
		connection := "keep-alive"
		if req.Close || req.Header.Get("X-Close") != "" {
			connection = "close"
		}
		_, err = fmt.Fprintf(c, "HTTP/1.1 %s\r\nX-Server: %s\r\nConnection: %s\r\nContent-Length: 0\r\n\r\n", status, s.ip, connection)
		if err != nil || connection == "close" {
			return
		}
	}
}
