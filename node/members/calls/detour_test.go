package calls_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/meshgw/meshgw/node/members/calls"
)

// callFromN0 calls a service of n1 with a detour.
func callFromN0(ctx context.Context, m *farMesh, call calls.Call) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, calls.Timeout)
	defer cancel()
	others := func() []calls.Node { return m.nodes[1:] }
	return calls.WithDetour(call, others, func(int) int { return 0 })(ctx, "n1", "ask", []byte("x"))
}

func TestADetourGetsAroundABrokenLink(t *testing.T) {
	for name, broken := range map[string]func(context.Context) error{
		"refused": func(context.Context) error { return errors.New("connection refused") },
		"silent":  func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newFarMesh(12)
				call := func(ctx context.Context, node, service string, request []byte) ([]byte, error) {
					if m.region[node] == m.region["n1"] {
						return nil, broken(ctx)
					}
					return m.from("n0")(ctx, node, service, request)
				}
				if answer, err := callFromN0(t.Context(), m, call); err != nil || string(answer) != "n1 got x" {
					t.Errorf("got %q and %v, want the answer of n1", answer, err)
				}
			})
		})
	}
}

func TestAWorkingLinkNeedsNoDetour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFarMesh(12)
		if _, err := callFromN0(t.Context(), m, m.from("n0")); err != nil || m.direct.Load() != 1 {
			t.Errorf("got %v after %d calls, want an answer after one call", err, m.direct.Load())
		}
	})
}

func TestADetourDoesNotAnswerForASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newFarMesh(12)
		m.frozen["n1"] = true
		if answer, err := callFromN0(t.Context(), m, m.from("n0")); err == nil {
			t.Errorf("got %q, want an error", answer)
		}
	})
}
