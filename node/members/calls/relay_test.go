package calls_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/node/members/calls"
)

// farMesh is a mesh of six regions, all 100 ms apart.
type farMesh struct {
	nodes  []calls.Node
	region map[string]string
	frozen map[string]bool // nodes that live but do not answer
	former map[string]bool // nodes of an older release
	direct atomic.Int64    // calls by n0
}

func newFarMesh(size int) *farMesh {
	m := &farMesh{region: map[string]string{}, frozen: map[string]bool{}, former: map[string]bool{}}
	for i := range size {
		n := calls.Node{Name: fmt.Sprintf("n%d", i), Region: fmt.Sprintf("r%d", i%6), Alive: true}
		m.nodes, m.region[n.Name] = append(m.nodes, n), n.Region
	}
	return m
}

func (m *farMesh) from(self string) calls.Call {
	return func(ctx context.Context, node, service string, request []byte) ([]byte, error) {
		if self == "n0" {
			m.direct.Add(1)
		}
		wait := time.Millisecond
		if m.region[self] != m.region[node] {
			wait = 200 * time.Millisecond // a connection and a request
		}
		if m.frozen[node] {
			wait = time.Hour
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(wait):
		}
		switch {
		case service != calls.RelayService:
			return append([]byte(node+" got "), request...), nil
		case m.former[node]:
			return nil, errors.New(`no service "relay"`)
		}
		return calls.ServeRelay(request, time.Now, m.from(node))
	}
}

func TestAThousandNodesAnswerInASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFarMesh(1000)
		began := time.Now()
		results := calls.Everywhere(t.Context(), m.nodes, time.Now, func(int) int { return 0 }, "ask", []byte("x"), m.from("n0"))
		for i, r := range results {
			if want := fmt.Sprintf("n%d got x", i); r.Node != m.nodes[i].Name || string(r.Data) != want || r.Err != nil {
				t.Fatalf("result %d is %s: %q, %v; want %q", i, r.Node, r.Data, r.Err, want)
			}
			if r.Sent.Before(began) || r.Received.Before(r.Sent) || r.Received.After(time.Now()) {
				t.Fatalf("%s was asked at %v and answered at %v", r.Node, r.Sent, r.Received)
			}
		}
		if took := time.Since(began); took > time.Second || m.direct.Load() > 70 {
			t.Errorf("took %v and %d calls, want at most 1 s and 70", took, m.direct.Load())
		}
	})
}

func TestOnlyNodesThatDoNotAnswerAreMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFarMesh(200)
		m.frozen["n0"], m.frozen["n7"], m.frozen["n20"] = true, true, true // n0 is a relay
		for i := 1; i < 200; i += 6 {                                      // a region of an older release
			m.former[m.nodes[i].Name] = true
		}
		m.nodes[30].Alive = false
		for _, r := range calls.Everywhere(t.Context(), m.nodes, time.Now, func(int) int { return 0 }, "ask", nil, m.from("n50")) {
			if want := m.frozen[r.Node]; errors.Is(r.Err, context.DeadlineExceeded) != want || (r.Err != nil) != want {
				t.Errorf("%s: %v, want a timeout: %v", r.Node, r.Err, want)
			}
		}
	})
}
