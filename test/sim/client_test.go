package sim

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// A request is a request without a body to one node.
type request struct {
	node    int    // the index of the node
	method  string // the default is GET
	path    string
	headers []string      // each in the form "Name: value"
	body    string        // headers must have its length
	timeout time.Duration // after which the client gives up; the default is 30 s
}

// An exchange is a request with its response.
type exchange struct {
	request
	began, ended time.Time
	status       int // zero if there was no response
	header       http.Header
	server       int // the index of the server that responded, or -1
	err          error
}

func (x *exchange) took() time.Duration { return x.ended.Sub(x.began) }

func (x *exchange) String() string {
	result := fmt.Sprint(x.err)
	if x.err == nil {
		result = strings.TrimSpace(fmt.Sprintf("%d %s%s", x.status, x.header.Get("X-Server"), x.header.Get("X-Meshgw-Error")))
	}
	return fmt.Sprintf("%s %s %q at n%d got %s after %v", x.method, x.path, x.headers, x.node+1, result, x.took())
}

// send sends a request over a new connection, and waits for the response.
func (tr *traffic) send(r request) *exchange {
	if r.timeout == 0 {
		r.timeout = 30 * time.Second
	}
	if r.method == "" {
		r.method = http.MethodGet
	}
	x := &exchange{request: r, began: time.Now()}
	x.err = tr.roundTrip(x)
	x.ended = time.Now()
	x.server = slices.IndexFunc(tr.shape.servers, func(p place) bool { return p.ip == x.header.Get("X-Server") })
	return x
}

func (tr *traffic) roundTrip(x *exchange) error {
	deadline := x.began.Add(x.timeout)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	c, err := tr.operator.Dial(ctx, net.JoinHostPort(tr.shape.nodes[x.node].ip, httpPort))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	lines := slices.Concat([]string{x.method + " " + x.path + " HTTP/1.1", "Host: sim"}, x.headers, []string{"\r\n"})
	if _, err := io.WriteString(c, strings.Join(lines, "\r\n")+x.body); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReaderSize(c, 512), nil)
	if err != nil {
		return err
	}
	x.status = resp.StatusCode
	x.header = resp.Header
	return resp.Body.Close()
}

// adminClient returns a client of a node's admin API that keeps working when the node restarts.
func (tr *traffic) adminClient(node int) *api.Client {
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return tr.operator.Dial(ctx, addr) },
	}
	client, err := api.New(net.JoinHostPort(tr.shape.nodes[node].ip, adminPort), "", &http.Client{Transport: transport})
	if err != nil {
		panic(err) // the address is well-formed
	}
	return client
}

// servingNode returns a random node to which a load balancer would send a request now.
func (tr *traffic) servingNode(r *rand.Rand) (node int, ok bool) {
	now := tr.model.now()
	for _, i := range r.Perm(len(now.nodes)) {
		if now.nodes[i] == nodeServing {
			return i, true
		}
	}
	return 0, false
}

// servedThroughout reports whether the request's node was serving from the request to the response.
func (tr *traffic) servedThroughout(x *exchange) bool {
	return tr.model.always(x.began, x.ended, func(t *truth) bool { return t.nodes[x.node] == nodeServing })
}

// repeat starts a client that calls do until the scenario ends, with random pauses of the given mean. A call that
// must not delay the next one starts its requests with tr.clients.Go. The client gets its own random generator.
func (tr *traffic) repeat(r *rand.Rand, mean time.Duration, do func(*rand.Rand)) {
	own := rand.New(rand.NewPCG(r.Uint64(), 0))
	tr.clients.Go(func() {
		for tr.wait(time.Duration(own.Int64N(int64(2 * mean)))) {
			do(own)
		}
	})
}

// wait lets a client sleep. It returns false if the scenario has ended.
func (tr *traffic) wait(d time.Duration) bool {
	select {
	case <-tr.done:
		return false
	case <-time.After(d):
		return true
	}
}

// These excuses are common to several rules.
const (
	notServing  = "the node was not serving"
	recentFault = "recent fault"
	notCalm     = "recent fault or missing node"
)

// broken fails the scenario because the response to a request violates a promise.
func (tr *traffic) broken(promise string, x fmt.Stringer, format string, args ...any) {
	tr.log.fail("promise %q: %v, but %s", promise, x, fmt.Sprintf(format, args...))
}
