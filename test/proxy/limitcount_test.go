package proxy_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/poll"
)

func TestGRPCCallsCountByTheirOwnStatus(t *testing.T) {
	spec := startHTTP2Upstream(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		place, status, _ := strings.Cut(r.URL.Path[1:], "/")
		if place == "headers" {
			w.Header().Set("Grpc-Status", status)
			return
		}
		w.(http.Flusher).Flush()
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", status)
	})
	spec.Limits = []routetable.Limit{{Name: "calls", Rate: hourly(2), Scope: "node", Count: []string{"2xx", "404"}}}
	spec.Routes[0].Limits = []string{"calls"}
	for _, contentType := range []string{"application/grpc", "application/grpc-web"} {
		var text safeBuffer
		log := zerolog.New(&text)
		g := startGateway(t, dataplane.Config{Limiter: newLone(), AccessLog: dataplane.AccessLog{Log: &log}}, spec)
		client := overHTTP2(t)
		for i, step := range []struct{ path, wantLeft string }{
			{"/headers/13", "1"}, // INTERNAL
			{"/trailers/3", "1"}, // INVALID_ARGUMENT
			{"/trailers/5", "1"}, // NOT_FOUND
			{"/trailers/0", "0"},
		} {
			r, _ := http.NewRequest(http.MethodPost, "http://"+g.addr+step.path, strings.NewReader("\x00\x00\x00\x00\x00"))
			r.Header.Set("Content-Type", contentType)
			got, _ := client.do(r)
			if got.Header.Get("X-Ratelimit-Remaining") != step.wantLeft || got.Header.Get("X-Meshgw-Error") != "" {
				t.Errorf("%s %s: got %v, want %s left", contentType, step.path, got.Header, step.wantLeft)
			}
			poll.True(t, func() bool { return strings.Count(text.String(), "\n") > i })
		}
		if got := g.fetch(t); got.StatusCode != http.StatusTooManyRequests {
			t.Errorf("%s: got %d after two counted calls, want 429", contentType, got.StatusCode)
		}
	}
}

func TestCallThatReachesItsDeadlineGetsNoRefund(t *testing.T) {
	spec := startHTTP2Upstream(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		w.(http.Flusher).Flush()
		time.Sleep(50 * time.Millisecond)
		if r.URL.Path == "/reset" {
			panic(http.ErrAbortHandler)
		}
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", r.URL.Path[1:])
	})
	spec.Limits = []routetable.Limit{{Name: "calls", Rate: hourly(1), Scope: "node", Count: []string{"2xx"}}}
	spec.Routes[0].Limits = []string{"calls"}
	for _, contentType := range []string{"application/grpc", "application/grpc-web"} {
		for _, call := range []struct {
			path, timeout string
			isRefunded    bool
		}{
			{"/4", "50m", false}, // DEADLINE_EXCEEDED
			{"/1", "50m", false}, // CANCELLED
			{"/reset", "50m", false},
			{"/4", "10M", true},
		} {
			var text safeBuffer
			log := zerolog.New(&text)
			g := startGateway(t, dataplane.Config{Limiter: newLone(), AccessLog: dataplane.AccessLog{Log: &log}}, spec)
			r, _ := http.NewRequest(http.MethodPost, "http://"+g.addr+call.path, strings.NewReader("\x00\x00\x00\x00\x00"))
			r.Header.Set("Content-Type", contentType)
			r.Header.Set("Grpc-Timeout", call.timeout)
			if response, err := overHTTP2(t).Do(r); err == nil { // the call may end with a reset
				_, _ = io.Copy(io.Discard, response.Body)
				_ = response.Body.Close()
			}
			poll.True(t, func() bool { return text.String() != "" })
			if got := g.fetch(t); (got.StatusCode != http.StatusTooManyRequests) != call.isRefunded {
				t.Errorf("%s %+v: the next request got %d", contentType, call, got.StatusCode)
			}
		}
	}
}

func TestAClientThatHangsUpDuringAnUploadGetsNoRefund(t *testing.T) {
	for _, c := range []struct {
		path       string
		isRefunded bool
	}{
		{"/read", false},
		{"/refuse", true}, // the service's own 400 ends the upload
	} {
		arrived := make(chan struct{}, 2)
		up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			arrived <- struct{}{}
			if r.URL.Path == "/refuse" {
				w.Header().Set("Connection", "close")
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			_, _ = io.Copy(io.Discard, r.Body)
		}))
		t.Cleanup(up.Close)
		spec := toUpstream(up.Listener.Addr().String())
		spec.Limits = []routetable.Limit{{Name: "calls", Rate: hourly(1), Scope: "node", Count: []string{"2xx"}}}
		spec.Routes[0].Limits = []string{"calls"}
		var text safeBuffer
		log := zerolog.New(&text)
		g := startGateway(t, dataplane.Config{Limiter: newLone(), AccessLog: dataplane.AccessLog{Log: &log}}, spec)

		conn, err := net.Dial("tcp", g.addr)
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(patience))
		_, _ = io.WriteString(conn, "POST "+c.path+" HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n")
		poll.True(t, func() bool { return len(arrived) > 0 })
		if c.isRefunded {
			_, _ = conn.Read(make([]byte, 4096))
		}
		_ = conn.Close()
		poll.True(t, func() bool { return text.String() != "" })
		if got := g.fetch(t); (got.StatusCode != http.StatusTooManyRequests) != c.isRefunded {
			t.Errorf("%+v: the next request got %d", c, got.StatusCode)
		}
	}
}
