package tenants

import (
	"context"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// ConfirmService is the service by which a node learns that another node has saved a change. The request has the
// entries of the change, so the answer depends neither on gossip nor on unrelated changes.
const ConfirmService = "tenants"

// ConfirmWith sets the nodes that a change can wait for. It has to be called before the first change.
func (s *Store) ConfirmWith(mesh confirm.Mesh) { s.mesh = mesh }

// ServeConfirm answers a call of ConfirmService.
func (s *Store) ServeConfirm(entries []byte) ([]byte, error) {
	s.handOvers.Add(1)
	defer s.handOvers.Add(-1)
	err := s.Accept(entries)
	s.Values().SkipChanges(maxPushed) // the caller spreads a large change
	return []byte("{}"), err
}

// warnOfUnreached names the failed members, which may be running behind a partition and still grant the access that a
// change has ended.
func (s *Store) warnOfUnreached(d *draft) {
	if s.mesh.Members == nil {
		return
	}
	var names []string
	for _, m := range s.mesh.Members() {
		if !m.FailedAt.IsZero() {
			names = append(names, m.Name)
		}
	}
	if len(names) > 0 {
		const maxNamed = 10
		d.warn("this node cannot reach %s. A node that is cut off grants the access until the change reaches it. "+
			"To be sure, repeat the change with --wait all", prose.List(names, maxNamed))
	}
}

// await waits until the nodes that c.Wait names have saved some entries.
func (s *Store) await(ctx context.Context, entries []string, c change) *api.TenantWait {
	slices.Sort(entries)
	var request []byte
	for _, entry := range slices.Compact(entries) {
		request = s.Values().AppendEntry(request, entry)
	}
	mesh := s.mesh
	if c.isSignUp {
		mesh = s.meshForSignUp(c.tenant)
	}
	return new(api.TenantWait(mesh.Await(
		ctx,
		api.WaitOptions{Wait: c.Wait, Timeout: c.Timeout},
		confirm.Request{Service: ConfirmService, Body: request, Flush: s.File.Flush},
	)))
}
