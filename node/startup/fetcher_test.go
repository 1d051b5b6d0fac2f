package startup

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/members/roster"
)

// scriptedMesh always has the same peers. Gossip has found all its replicas equal to those of a peer.
type scriptedMesh struct {
	peers []meshrecord.Peer
}

func (m *scriptedMesh) Survey(context.Context, int) ([]meshrecord.Peer, error) { return m.peers, nil }
func (*scriptedMesh) Members() []gossip.Member                                 { return nil }
func (*scriptedMesh) Push(string)                                              {}

func (*scriptedMesh) FetchFrom(_ context.Context, state, addr string) error {
	switch {
	case addr == "busy" && state == "tenants":
		return errors.New("busy with other peers")
	case addr == "plain" && state == "tenants":
		return gossip.ErrUnknownState
	}
	return nil
}

func (*scriptedMesh) Synced(string) <-chan struct{} {
	synced := make(chan struct{})
	close(synced)
	return synced
}

// newFetcher returns an empty node's Fetcher of the routes and the tenants.
func newFetcher(t *testing.T, mesh *scriptedMesh) *Fetcher {
	t.Helper()
	table := saved.NewTable(false)
	for _, name := range []string{"routes", "tenants"} {
		row := saved.Row{Name: name, State: roster.New("self", 1), BeforeReady: true} // any state will do
		if err := table.Add(row); err != nil {
			t.Fatal(err)
		}
	}
	dir, err := datadir.Open(t.TempDir(), zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(dir.Close)
	record, err := meshrecord.Open(dir, false, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	return NewFetcher(FetcherConfig{Mesh: mesh, Record: record, States: table, Routes: "routes"})
}

func TestWhenANewNodeBecomesComplete(t *testing.T) {
	t.Parallel()
	peer := func(name string, status meshrecord.Status) meshrecord.Peer {
		return meshrecord.Peer{Addr: name, Name: name, NodeID: name, IsSeed: true, Status: status}
	}
	complete := peer("complete", meshrecord.Complete)
	busy := peer("busy", meshrecord.Complete)
	plain := peer("plain", meshrecord.Complete)
	fetching := peer("fetching", meshrecord.Fetching)
	empty := peer("empty", meshrecord.Empty)
	old := peer("old", meshrecord.Unknown)
	gone := meshrecord.Peer{Addr: "gone", Err: errors.New("connection refused"), Silent: true}
	silent := gone
	silent.IsSeed = true
	type peers = []meshrecord.Peer
	for name, c := range map[string]struct {
		earlier, peers    peers
		joinOnly, ordered bool
		waitsFor          string // empty if the node becomes complete
	}{
		"a complete peer has sent all":         {peers: peers{busy, complete, empty, silent}},
		"only an incomplete peer has sent all": {peers: peers{busy, fetching}, waitsFor: "tenants"},
		"no complete peer has the state":       {peers: peers{plain}},
		"a busy peer may have the state":       {peers: peers{plain, busy}, waitsFor: "tenants"},
		"the only seed is fetching":            {peers: peers{fetching}, waitsFor: "fetching is still starting"},
		"all seeds are empty":                  {peers: peers{empty, gone}},
		"a seed is silent":                     {peers: peers{empty, silent}, waitsFor: "connection refused"},
		"the node may only join":               {peers: peers{empty}, joinOnly: true, waitsFor: "--join-only"},
		"the only seed is too old":             {peers: peers{old}, waitsFor: "old runs a release that is too old"},
		"a person has applied routes":          {peers: peers{silent}, ordered: true},
		"routes are applied during the fetch":  {peers: peers{busy}, ordered: true, waitsFor: "tenants"},
		"routes are applied with --join-only":  {peers: peers{silent}, ordered: true, joinOnly: true, waitsFor: "refused"},
		"the source has gone":                  {earlier: peers{busy}, peers: peers{empty}, ordered: true, waitsFor: "a part"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			mesh := &scriptedMesh{c.earlier}
			goal := completeGoal{fetcher: newFetcher(t, mesh), joinOnly: c.joinOnly, hasSeeds: true, order: &foundingOrder{}}
			goal.order.isGiven.Store(c.ordered)
			goal.fetcher.fetch(t.Context(), 0)
			mesh.peers = c.peers
			goal.fetcher.fetch(t.Context(), 0)
			got := goal.whyIncomplete(new(goal.fetcher.lastRound()), time.Hour)
			if (got == "") != (c.waitsFor == "") || !strings.Contains(got, c.waitsFor) {
				t.Errorf("the node waits for %q, want %q", got, c.waitsFor)
			}
		})
	}
}
