package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/members/calls"
)

// What other nodes call.
const (
	keysService      = "keys"       // returns the gossip keys of this node as []gossip.HeldKey
	removeKeyService = "remove-key" // removes the key with the fingerprint in the request from all members; returns an api.KeyChange
)

const (
	keyUsageFile     = "sealed.json"
	keyUsageInterval = time.Minute // a crash loses the counts since then

	// restartTime is how long a node that left counts as one that may come back with the keys that it had.
	restartTime = time.Minute
)

// gossipKeys manages the gossip keys of the mesh. It implements admin.Keys.
type gossipKeys struct {
	keyring *gossip.Mesh
	call    calls.Caller
	store   *datadir.Dir
	events  zerolog.Logger
	work    *unfinishedWork
	failed  func(context.Context) []api.Member // includes the members that failed before this node joined
	missing func() []string                    // returns the peers of an earlier run that Serf does not list
}

// list implements Node.GossipKeys.
func (g *gossipKeys) list(ctx context.Context) (api.GossipKeys, error) {
	all := api.GossipKeys{Keys: []api.GossipKey{}, Unanswered: []api.Unanswered{}, Failed: []string{}}
	if g.keyring.Keys() == nil {
		return all, keyProblem(gossip.ErrNoKeyring)
	}
	for _, m := range g.failed(ctx) {
		all.Failed = append(all.Failed, m.Name)
	}
	for _, p := range g.keyring.Peers() {
		if time.Since(p.Left) < restartTime {
			all.Failed = append(all.Failed, p.Name)
		}
	}
	all.Failed = append(all.Failed, g.missing()...) // the first nodes after a power cut must not rotate alone
	slices.Sort(all.Failed)
	all.Failed = slices.Compact(all.Failed)
	answers, unanswered := calls.Decode[[]gossip.HeldKey](g.call(ctx, keysService, nil))
	all.Unanswered = slices.DeleteFunc(unanswered, func(u api.Unanswered) bool {
		return slices.Contains(all.Failed, u.Node)
	})
	for _, a := range answers {
		for _, k := range a.Value {
			mergeKey(&all, a.Node, k)
		}
	}
	slices.SortFunc(all.Keys, func(a, b api.GossipKey) int {
		return cmp.Or(
			cmp.Compare(len(b.Primary), len(a.Primary)),
			cmp.Compare(len(b.Nodes), len(a.Nodes)),
			cmp.Compare(a.Fingerprint, b.Fingerprint),
		)
	})
	return all, nil
}

func mergeKey(all *api.GossipKeys, node string, k gossip.HeldKey) {
	i := slices.IndexFunc(all.Keys, func(have api.GossipKey) bool { return have.Fingerprint == k.Fingerprint })
	if i < 0 {
		i = len(all.Keys)
		all.Keys = append(all.Keys, api.GossipKey{Fingerprint: k.Fingerprint, Nodes: []string{}, Primary: []string{}})
	}
	key := &all.Keys[i]
	key.Nodes = append(key.Nodes, node)
	key.Sealed += k.Sealed
	if k.Primary {
		key.Primary = append(key.Primary, node)
	}
	if k.Needed != "" {
		key.Needed = append(key.Needed, api.Unanswered{Node: node, Reason: k.Needed})
	}
}

// install implements Node.InstallKey.
func (g *gossipKeys) install(_ context.Context, fingerprint, by string) (api.KeyChange, error) {
	return g.change("installed", by, fingerprint, g.keyring.InstallKey)
}

// use implements Node.UseKey.
func (g *gossipKeys) use(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	keys, err := g.list(ctx)
	if err != nil {
		return api.KeyChange{}, err
	}
	if lack := keys.MissingOn(fingerprint, func(k api.GossipKey) []string { return k.Nodes }); len(lack) > 0 {
		return api.KeyChange{}, api.NewProblem(
			http.StatusConflict,
			"some nodes lack the key: %s. Install it first",
			strings.Join(lack, ", "),
		)
	}
	if err := checkAllReachable(keys); err != nil {
		return api.KeyChange{}, err
	}
	return g.change("in use", by, fingerprint, g.keyring.UseKey)
}

// remove implements Node.RemoveKey.
func (g *gossipKeys) remove(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	keys, err := g.list(ctx)
	if err != nil {
		return api.KeyChange{}, err
	}
	var holders []string
	for _, k := range keys.Keys {
		if k.Fingerprint != fingerprint {
			continue
		}
		holders = k.Nodes
		if len(k.Primary) > 0 {
			return api.KeyChange{}, api.NewProblem(
				http.StatusConflict,
				"these nodes still encrypt with the key: %s. Make another key primary first",
				strings.Join(k.Primary, ", "),
			)
		}
		if len(k.Needed) > 0 {
			return api.KeyChange{}, api.NewProblem(
				http.StatusConflict,
				"%s still needs the key: %s",
				k.Needed[0].Node,
				k.Needed[0].Reason,
			)
		}
	}
	if err := checkAllReachable(keys); err != nil {
		return api.KeyChange{}, err
	}
	return g.change("removed", by, fingerprint, func(fingerprint string) (gossip.KeyResult, error) {
		result, err := g.keyring.RemoveKey(fingerprint)
		if errors.Is(err, gossip.ErrUnknownKey) && len(holders) > 0 {
			return g.removeThrough(ctx, holders[0], fingerprint)
		}
		return result, err
	})
}

// removeThrough asks a node that still has a key to remove it from all members. Serf's query needs the key
// itself and may miss a member; by then the node that sent it has the key no more.
func (g *gossipKeys) removeThrough(ctx context.Context, holder, fingerprint string) (gossip.KeyResult, error) {
	answer, err := g.keyring.Call(ctx, holder, removeKeyService, []byte(fingerprint))
	if err != nil {
		return gossip.KeyResult{}, api.NewProblem(
			http.StatusConflict,
			"%s still has the key, and this node does not. Run the command there; asking it from here failed: %v",
			holder,
			err,
		)
	}
	var change api.KeyChange
	err = json.Unmarshal(answer, &change)
	return gossip.KeyResult(change), err
}

// serveRemoveKey serves removeKeyService. The caller has checked that no node needs the key.
func (n *Node) serveRemoveKey(fingerprint []byte) ([]byte, error) {
	result, err := n.mesh.RemoveKey(string(fingerprint))
	if err != nil {
		return nil, err
	}
	return json.Marshal(api.KeyChange(result))
}

func (g *gossipKeys) change(
	what, by, fingerprint string,
	do func(fingerprint string) (gossip.KeyResult, error),
) (api.KeyChange, error) {
	a, err := do(fingerprint)
	if err != nil {
		return api.KeyChange{}, keyProblem(err)
	}
	g.events.Info().
		Str("key", a.Fingerprint).
		Str("by", by).
		Int("members", a.Members).
		Int("done", a.Done).
		Msg("gossip key " + what)
	return api.KeyChange(a), nil
}

// checkAllReachable returns an error if some nodes cannot be reached. They could not rejoin
// after a change of keys.
func checkAllReachable(keys api.GossipKeys) error {
	away := slices.Clone(keys.Failed)
	for _, u := range keys.Unanswered {
		away = append(away, fmt.Sprintf("%s (%s)", u.Node, u.Reason))
	}
	if len(away) == 0 {
		return nil
	}
	return api.NewProblem(
		http.StatusConflict,
		"keys cannot be changed while nodes are unreachable, because they could not rejoin: %s. Wait for them; a stopped node counts as unreachable for a minute. To remove a node that failed and will not come back, run 'meshgw remove NODE'",
		strings.Join(away, ", "),
	)
}

func keyProblem(err error) error {
	switch {
	case errors.Is(err, gossip.ErrNoKeyring):
		return api.NewProblem(http.StatusConflict, "%v: start its nodes with --keyring", err)
	case errors.Is(err, gossip.ErrKeysFrozen):
		return api.NewProblem(
			http.StatusConflict,
			"%v: wait for 'meshgw remove NODE --revoke', or run that command again",
			err,
		)
	case errors.Is(err, gossip.ErrUnknownKey):
		return api.NewProblem(http.StatusNotFound, "%v", err)
	}
	return err
}

// keyUsage returns the fingerprints of the keyring, the primary key first, and how many packets
// this node has encrypted with each key.
func (g *gossipKeys) keyUsage(now time.Time) (keys []string, encrypted map[string]uint64) {
	encrypted = map[string]uint64{}
	for _, k := range g.keyring.Keys() {
		keys = append(keys, k.Fingerprint)
		encrypted[k.Fingerprint] = k.Sealed
	}
	g.work.recordKeyCount(len(keys), now)
	return keys, encrypted
}

// saveKeyUsage saves how many packets each key has encrypted, until ctx ends.
func (g *gossipKeys) saveKeyUsage(ctx context.Context, now func() time.Time) {
	tick := time.NewTicker(keyUsageInterval)
	defer tick.Stop()
	for done := false; !done; {
		select {
		case <-ctx.Done():
			done = true
		case <-tick.C:
		}
		if _, counts := g.keyUsage(now().UTC()); len(counts) > 0 {
			if err := g.store.WriteJSON(keyUsageFile, counts); err != nil {
				g.events.Warn().
					Err(fmt.Errorf("write %s: %w", keyUsageFile, err)).
					Msg("could not save how much each gossip key has encrypted")
			}
		}
	}
}

// serveKeys returns the gossip keys of this node. The caller may delete the old ones next, unless
// the certificates on disk are still encrypted with one of them.
func (n *Node) serveKeys([]byte) ([]byte, error) {
	if err := n.mesh.SaveKeys(); err != nil {
		return nil, fmt.Errorf("its keyring file cannot be written: %w", err)
	}
	keys := n.mesh.Keys()
	if len(keys) > 0 {
		if err := n.states.Reseal(); err != nil {
			for i := range keys {
				if !keys[i].Primary {
					keys[i].Needed = "certificates and secrets on its disk cannot be encrypted with the new one: " + err.Error()
				}
			}
		}
	}
	return json.Marshal(keys)
}

// GossipKeys implements admin.Keys.
func (n *Node) GossipKeys(ctx context.Context) (api.GossipKeys, error) {
	return n.keys.list(ctx)
}

// InstallKey implements admin.Keys.
func (n *Node) InstallKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	return n.keys.install(ctx, fingerprint, by)
}

// UseKey implements admin.Keys. It fails while a node lacks the key, because that node could
// no longer decrypt gossip, and while a node is unreachable, because it might return without
// the key.
func (n *Node) UseKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	return n.keys.use(ctx, fingerprint, by)
}

// RemoveKey implements admin.Keys. It fails while a node encrypts with the key, needs it for
// files, or is unreachable.
func (n *Node) RemoveKey(ctx context.Context, fingerprint, by string) (api.KeyChange, error) {
	return n.keys.remove(ctx, fingerprint, by)
}
