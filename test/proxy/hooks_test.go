package proxy_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// withHook returns the configuration of a gateway in which every request has the hook h.
func withHook(h hook) dataplane.Config {
	return dataplane.Config{Features: []feature.Feature{onEveryRoute(func(*exchange.Exchange) (*feature.Response, feature.Hook) { return nil, h })}}
}

// changedBody is a body whose pieces pass through change.
type changedBody struct {
	exchange.ResponseBody
	change func([]byte) []byte
}

func (b changedBody) Next() ([]byte, error) {
	piece, err := b.ResponseBody.Next()
	return b.change(piece), err
}

func (b changedBody) Whole() ([]byte, bool) {
	body, ok := b.ResponseBody.Whole()
	return b.change(body), ok
}

func doubled(piece []byte) []byte { return bytes.Repeat(piece, 2) }

func withBodyOf(size int) string {
	return fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", size, strings.Repeat("x", size))
}

// expectCutOff sends two requests on one connection, and checks that the connection ends within the
// declared length of the first response.
func expectCutOff(t *testing.T, g *gateway, declared int) {
	t.Helper()
	got := g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").rest()
	if _, body, _ := strings.Cut(got, "\r\n\r\n"); len(body) > declared || strings.Contains(body, "HTTP/1.1") {
		t.Errorf("got %d bytes after a head that declares %d, want the connection to end: %.300q", len(body), declared, got)
	}
}

func TestAStreamOfTheWrongLengthEndsTheConnection(t *testing.T) {
	t.Parallel()
	for _, pieces := range []int{1, 3} {
		finished := make(chan error, 2)
		streams := onEveryRoute(func(*exchange.Exchange) (*feature.Response, feature.Hook) {
			return &feature.Response{Status: 200, Stream: &repeated{[]byte("12345"), pieces}, Length: 10}, hook{finish: func(err error) { finished <- err }}
		})
		expectCutOff(t, startGateway(t, dataplane.Config{Features: []feature.Feature{streams}}, toUpstream(nobodyListens)), 10)
		if err := <-finished; err == nil {
			t.Errorf("%d pieces: Finish got no error", pieces)
		}
	}
}

func TestAWrappedBodyOfTheWrongLengthEndsTheConnection(t *testing.T) {
	t.Parallel()
	for _, change := range []func([]byte) []byte{doubled, func(piece []byte) []byte { return piece[:len(piece)/2] }} {
		for _, size := range []int{10, 200_000} { // one body arrives with its head, and the other is streamed
			wraps := withHook(hook{response: func(x *exchange.Exchange) *feature.Response {
				x.Attempt.Body = changedBody{x.Attempt.Body, change}
				return nil
			}})
			expectCutOff(t, startGateway(t, wraps, toUpstream(startRecorder(t, always(withBodyOf(size))).addr)), size)
		}
	}
}

func TestAHookChangesTheBody(t *testing.T) {
	t.Parallel()
	sameLength := func(x *exchange.Exchange) *feature.Response {
		x.Attempt.Body = changedBody{x.Attempt.Body, bytes.ToUpper}
		return nil
	}
	otherLength := func(x *exchange.Exchange) *feature.Response {
		from := &x.Attempt.Response
		return &feature.Response{Status: from.Status, Fields: from.Fields, Stream: changedBody{x.Attempt.Body, doubled}, Length: message.Chunked}
	}
	for _, size := range []int{10, 200_000} {
		up := startRecorder(t, always(withBodyOf(size)))
		for want, change := range map[string]func(*exchange.Exchange) *feature.Response{strings.Repeat("X", size): sameLength, strings.Repeat("x", 2*size): otherLength} {
			g := startGateway(t, withHook(hook{response: change}), toUpstream(up.addr))
			for _, protocol := range bothProtocols() {
				if status, _, body := fetchFrom(t, g, protocol, "GET", "/"); status != 200 || body != want {
					t.Errorf("%s: got %d with %d bytes %.20q, want %d bytes %.20q", protocol, status, len(body), body, len(want), want)
				}
			}
		}
	}
}

func TestAWrappedBodyKeepsItsTrailersAndHeadKeepsItsLength(t *testing.T) {
	t.Parallel()
	wraps := withHook(hook{response: func(x *exchange.Exchange) *feature.Response {
		x.Attempt.Body = changedBody{x.Attempt.Body, bytes.ToUpper}
		return nil
	}})
	up := startRecorder(t, func(head string, c net.Conn, _ *bufio.Reader) bool {
		response := "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 7\r\n\r\n"
		if strings.HasPrefix(head, "HEAD") {
			response = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n"
		}
		_, err := io.WriteString(c, response)
		return err == nil
	})
	g := startGateway(t, wraps, toUpstream(up.addr))
	got := g.dial(t).send("HEAD / HTTP/1.1\r\nHost: a\r\n\r\nGET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n").rest()
	if !strings.Contains(got, "Content-Length: 2\r\n\r\nHTTP/1.1 200") || !strings.HasSuffix(strings.ToLower(got), "0\r\nx-sum: 7\r\n\r\n") || !strings.Contains(got, "2\r\nOK\r\n") {
		t.Errorf("got %q, want a length without a body, and then the changed body with its trailer", got)
	}
}

func TestHooksOnlyFinishIfTheClientHasLeft(t *testing.T) {
	t.Parallel()
	arrived, finished := make(chan struct{}), make(chan error, 1)
	up := startRecorder(t, func(_ string, _ net.Conn, r *bufio.Reader) bool {
		close(arrived)
		_, _ = r.ReadByte() // until the gateway closes the connection
		return false
	})
	g := startGateway(t, withHook(hook{
		response: func(*exchange.Exchange) *feature.Response {
			return &feature.Response{Status: 200, Body: []byte("stale")}
		},
		finish: func(err error) { finished <- err },
	}), toUpstream(up.addr))
	c, err := net.Dial("tcp", g.addr)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	<-arrived
	_ = c.Close()
	if err := <-finished; !errors.Is(err, exchange.ErrClientClosed) {
		t.Errorf("Finish got the error %v, want %v", err, exchange.ErrClientClosed)
	}
}

func TestAHookSeesOnlyTheLastAttempt(t *testing.T) {
	t.Parallel()
	var attempts, calls atomic.Int32
	flaky := func(head string, c net.Conn, r *bufio.Reader) bool {
		return attempts.Add(1) > 1 && okay(head, c, r)
	}
	spec := toUpstream(startRecorder(t, flaky).addr, startRecorder(t, flaky).addr)
	g := startGateway(t, withHook(hook{response: func(*exchange.Exchange) *feature.Response { calls.Add(1); return nil }}), spec)
	if status, _, _ := fetchFrom(t, g, "HTTP/1.1", "GET", "/"); status != 200 || attempts.Load() != 2 || calls.Load() != 1 {
		t.Errorf("got %d after %d attempts and %d calls of the hook, want 200, 2 and 1", status, attempts.Load(), calls.Load())
	}
}

func TestAHookOfAnUpgradeFinishesWithTheTunnel(t *testing.T) {
	t.Parallel()
	finished := make(chan error, 1)
	up := startRecorder(t, func(_ string, c net.Conn, r *bufio.Reader) bool {
		_, _ = io.WriteString(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n")
		_, _ = io.Copy(c, r)
		return false
	})
	g := startGateway(t, withHook(hook{
		response: func(x *exchange.Exchange) *feature.Response {
			x.Attempt.Response.Fields = message.Append(x.Attempt.Response.Fields, "x-hook", []byte("yes"))
			x.Attempt.Body = changedBody{x.Attempt.Body, doubled}
			return nil
		},
		finish: func(err error) { finished <- err },
	}), toUpstream(up.addr))
	c, err := net.Dial("tcp", g.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, _ = io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n")
	r := bufio.NewReader(c)
	if head, err := readHead(r); err != nil || !strings.HasPrefix(head, "HTTP/1.1 101") || !strings.Contains(head, "x-hook: yes") {
		t.Fatalf("got %q and error %v, want 101 with the hook's header", head, err)
	}
	const ping = "\x89\x00"
	_, _ = io.WriteString(c, ping)
	echo := make([]byte, len(ping))
	if _, err := io.ReadFull(r, echo); err != nil || string(echo) != ping || len(finished) > 0 {
		t.Fatalf("got %q, error %v and %d calls of Finish, want an open tunnel", echo, err, len(finished))
	}
	_ = c.Close()
	<-finished
}

func TestARejectionByAHookWinsOverItsResponse(t *testing.T) {
	t.Parallel()
	g := startGateway(t, withHook(hook{response: func(x *exchange.Exchange) *feature.Response {
		x.Result.Reject(problem.Error{Code: problem.Denied})
		return &feature.Response{Status: 200}
	}}), toUpstream(startRecorder(t, okay).addr))
	if status, _, _ := fetchFrom(t, g, "HTTP/1.1", "GET", "/"); status != http.StatusForbidden {
		t.Errorf("got %d, want 403", status)
	}
}

func TestAnEarlierHookCannotReplaceARejection(t *testing.T) {
	t.Parallel()
	fallback := withHook(hook{response: func(x *exchange.Exchange) *feature.Response {
		if x.Result.Problem == nil {
			return nil
		}
		return &feature.Response{Status: 200, Body: []byte("stale")}
	}})
	guard := withHook(hook{response: func(x *exchange.Exchange) *feature.Response {
		x.Result.Reject(problem.Error{Code: problem.Denied})
		return nil
	}})
	g := startGateway(t, dataplane.Config{Features: append(fallback.Features, guard.Features...)}, toUpstream(startRecorder(t, okay).addr))
	if status, _, body := fetchFrom(t, g, "HTTP/1.1", "GET", "/"); status != http.StatusForbidden {
		t.Errorf("got %d %s, want 403", status, body)
	}
}

func TestARequestKeepsItsHookWhenTheTableChanges(t *testing.T) {
	t.Parallel()
	arrived, changed, finished := make(chan struct{}), make(chan struct{}), make(chan string, 1)
	up := startRecorder(t, func(head string, c net.Conn, r *bufio.Reader) bool {
		close(arrived)
		<-changed
		return okay(head, c, r)
	})
	named := feature.Feature{Name: "test", Build: func(rule *routetable.CompiledRoute) (feature.Filter, error) {
		return feature.Func(func(*exchange.Exchange) (*feature.Response, feature.Hook) {
			return nil, hook{finish: func(err error) { finished <- fmt.Sprint(rule.Name, " ", err) }}
		}), nil
	}}
	spec := toUpstream(up.addr)
	spec.Routes[0].Name = "old"
	g := startGateway(t, dataplane.Config{Features: []feature.Feature{named}}, spec)
	c := g.dial(t).send("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
	<-arrived
	g.publish(t, toUpstream(nobodyListens))
	close(changed)
	if got, finish := c.rest(), <-finished; !strings.HasSuffix(got, "\r\n\r\nok") || finish != "old <nil>" {
		t.Errorf("got %q, and Finish of %q", got, finish)
	}
}

func TestARouteWhoseAuthenticationCannotBeBuiltGets503(t *testing.T) {
	t.Parallel()
	broken := feature.Feature{Name: "broken", BuildAuth: func(*routetable.CompiledRoute, *routetable.Auth) (feature.AuthMethod, error) {
		return nil, errors.New("the key is missing")
	}}
	spec := toUpstream(startRecorder(t, okay).addr)
	spec.Routes[0].Auth = []routetable.Auth{{APIKey: &routetable.APIKey{}}}
	g := startGateway(t, dataplane.Config{Features: []feature.Feature{broken}}, spec)
	if status, _, body := fetchFrom(t, g, "HTTP/1.1", "GET", "/"); status != 503 || !strings.Contains(body, "the key is missing") {
		t.Errorf("got %d %s, want 503 with the cause", status, body)
	}
}
