//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

// directWithEdits is the upstream itself while there are edits, whose played nodes take time from the load.
const directWithEdits = "direct, with edits"

// tail measures the slowest thousandth of the requests. meshgw is one of ten nodes then, checks its endpoint and gets an
// edit each second, but not in the turns of others, which have the same core.
func (b *bench) tail(meshgw *peer) error {
	peers := slices.Clone(b.peers)
	at := slices.Index(b.peers, meshgw)
	peers[at] = meshgw.variant(meshgw.name, func(s *setup) {
		s.Checked = true
		s.Bind = seedAddr
	})
	subjects, err := b.subjects(peers, true)
	if err != nil {
		return err
	}
	afterTheLoad := []string{"chrt", "--idle", "0"} // else the played nodes hold up the load for milliseconds
	others, err := b.start(loadCore, append(afterTheLoad, b.part("members", plan{Addr: seedAddr})...)...)
	if err != nil {
		return err
	}
	var hasEdits atomic.Bool
	var editing sync.WaitGroup
	defer editing.Wait()
	ctx, stop := context.WithCancel(b.ctx)
	defer stop()
	editing.Go(func() {
		loop.Every(ctx, time.Second, func(time.Time) {
			if hasEdits.Load() {
				_ = others.Process.Signal(editSignal) // checkMesh tells if they are gone
			}
		})
	})
	subjects = append(subjects, b.backends[0])
	peers = append(peers, &peer{name: directWithEdits})
	got, err := b.latencyRounds(subjects, peers, 3000, func(name string) {
		hasEdits.Store(name == meshgw.name || name == directWithEdits)
	})
	title := fmt.Sprintf(
		"p99.9 at 3,000 requests/s, meshgw in a mesh of ten with an edit each second, %d rounds of %d s",
		b.rounds,
		b.seconds,
	)
	table(title, "", "ms", "ms above direct", "% stolen by the host", "failed")
	for _, name := range append([]string{"direct"}, names(peers)...) {
		above := slices.Clone(got[name]["p999"])
		direct := got["direct"]["p999"]
		if name == meshgw.name {
			direct = got[directWithEdits]["p999"]
		}
		for i := range min(len(above), len(direct)) {
			above[i] -= direct[i]
		}
		row(
			name,
			spread(got[name]["p999"]),
			spread(above),
			spread(got[name]["stolen"]),
			spread(got[name]["failed"]),
		)
	}
	return errors.Join(err, b.checkMesh(subjects[at]))
}

// checkMesh returns an error unless the node has had its peers and their edits.
func (b *bench) checkMesh(node *process) error {
	client, err := api.New(node.setup.Admin, "", nil)
	if err != nil {
		return err
	}
	mesh, err := client.Mesh(b.ctx)
	if err != nil {
		return err
	}
	served := slices.DeleteFunc(mesh.Members, func(m api.MeshNode) bool {
		return m.Status != api.MemberAlive || m.Routes.Version < uint64(b.rounds*b.seconds)
	})
	if len(served) != busyNodes+1 {
		return fmt.Errorf("only %d nodes serve the edits", len(served))
	}
	return nil
}
