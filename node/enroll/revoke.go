package enroll

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/loop"
)

const (
	orderTimeout   = 15 * time.Second // a node may have to encrypt large files again
	parallelOrders = 32
	// settleTime lets the packets, key queries and handshakes that began before a step end before the next step.
	settleTime = time.Second
	// failureTimeout is how long the command waits until gossip has marked a running node as failed.
	failureTimeout = 90 * time.Second
)

// serveRevoke revokes a node's access, and removes the node from the member list.
func (n *Node) serveRevoke(r *http.Request, caller string, decode func(any) error) (any, error) {
	var request api.RevokeRequest
	if err := decode(&request); err != nil {
		return nil, err
	}
	if err := n.checkEnrolled(); err != nil {
		return nil, problem(err)
	}
	if !n.revoking.TryLock() {
		return nil, problem(errors.New("this node is already revoking a node"))
	}
	defer n.revoking.Unlock()
	s := n.state.Load()
	p, err := s.planRevocation(request.Node, n.cfg.Node.Name, n.parts.Mesh.Members())
	if errors.Is(err, errUnknownNode) {
		return nil, api.NewProblem(http.StatusNotFound, "%v", err)
	} else if err != nil {
		return nil, problem(err)
	}
	ctx := context.WithoutCancel(r.Context()) // a client that leaves must not interrupt the rotation
	first := order{Attempt: rand.Text(), Revoked: request.Node, Remaining: slices.Sorted(maps.Keys(p.remaining))}
	generation, obstacles := n.sendAll(ctx, p, first, nil)
	if len(obstacles) > 0 {
		return nil, problem(cannotTakePart(obstacles))
	}
	report := p.report(request.Node)
	report.Exposed = n.parts.Exposed()
	if path := n.cfg.MeshTLS.ExternalCA; path != "" {
		exposed := "any certificate that it has from the external CA in " + path + ", which the nodes still trust"
		report.Exposed = append(report.Exposed, exposed)
	}
	if request.DryRun {
		return report, nil
	}
	n.log.Info().Str("member", request.Node).Str("by", caller).Msg("revoking a node")
	first.Generation = generation + 1
	if err := n.replaceKeys(ctx, p, first); err != nil {
		return nil, api.NewProblem(
			http.StatusServiceUnavailable,
			"%s is not revoked yet. The mesh keeps working; run the command again when these nodes can take part:\n%v",
			request.Node,
			err,
		)
	}
	report.Removed = n.forget(r.Context(), request.Node)
	return report, nil
}

// replaceKeys generates new keys, and leads the remaining nodes through all steps after the check.
func (n *Node) replaceKeys(ctx context.Context, p plan, o order) error {
	ca, err := newAuthority(n.now())
	if err != nil {
		return err
	}
	keys, err := json.Marshal(newKeys{Gossip: newGossipKey(), Authority: ca})
	if err != nil {
		return err
	}
	for o.Step = stepPrepare; o.Step <= stepFinish; o.Step++ {
		if o.Step > stepPrepare {
			o.Revoked = ""
			o.Remaining = nil
			loop.Pause(ctx, settleTime)
		}
		if _, failures := n.sendAll(ctx, p, o, keys); len(failures) > 0 {
			return errors.New(strings.Join(failures, "\n"))
		}
	}
	return nil
}

// sendAll sends an order to all remaining nodes. It returns their highest generation, and a line for each node
// that has not confirmed the step.
func (n *Node) sendAll(ctx context.Context, p plan, o order, keys []byte) (generation uint64, failures []string) {
	var mu sync.Mutex
	var group errgroup.Group
	group.SetLimit(parallelOrders)
	for _, to := range p.remaining {
		group.Go(func() error {
			r, err := n.send(ctx, to, o, keys)
			mu.Lock()
			defer mu.Unlock()
			generation = max(generation, r.Generation)
			if err != nil {
				failures = append(failures, fmt.Sprintf("%s: %v", to.Name, err))
			}
			return nil
		})
	}
	_ = group.Wait() // the functions return no errors
	slices.Sort(failures)
	return generation, failures
}

func (n *Node) send(ctx context.Context, to pin, o order, keys []byte) (r receipt, err error) {
	o.To = fingerprint(to.SigningKey)
	if o.Step == stepPrepare {
		if o.Keys, err = encryptFor(to, o.keysInfo(), keys); err != nil {
			return r, err
		}
	}
	o.Time = n.now()
	message, err := n.identity.sign(forOrder, o)
	if err != nil {
		return r, err
	}
	request, _ := json.Marshal(message) // never fails
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	answer, err := n.parts.Mesh.Call(ctx, to.Name, rotationService, request)
	if err != nil {
		return r, err
	}
	var confirmation signed
	if err = json.Unmarshal(answer, &confirmation); err == nil {
		err = confirmation.verify(forReceipt, to, &r)
	}
	if err == nil && (r.Attempt != o.Attempt || r.Step != o.Step) {
		err = errors.New("the response confirms another order")
	}
	return r, err
}

// forget removes a revoked node from the member lists, and reports whether it succeeded. A node that is still
// running can no longer answer probes, so it is soon marked as failed.
func (n *Node) forget(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, failureTimeout)
	defer cancel()
	for {
		members := n.parts.Mesh.Members()
		i := slices.IndexFunc(members, func(m gossip.Member) bool { return m.Name == name })
		switch {
		case i < 0:
			return true
		case members[i].Status != api.MemberAlive:
			return n.parts.Mesh.Forget(name) == nil
		case !loop.Pause(ctx, settleTime/4):
			return false
		}
	}
}
