package books

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/internal/state/protofields"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/ledger"
)

// Each second, a node exchanges what is new with one random peer, so it receives each batch about once. Pushes would be
// forwarded several times. Gossip's own comparisons also run, and carry what is too large for a call.

// Service is the name under which other nodes call Serve. It cannot change after a release.
const Service = "ledger"

const (
	exchangeTimeout = 5 * time.Second
	lastTimeout     = 2 * time.Second // how long a stopping node waits for a peer to take its last batch
	lastCalls       = 3               // how many peers it tries at once

	callPart    = 1 << 20 // a delta for a call ends after so many bytes
	maxCallData = 3 << 20 // a call can carry 4 MiB
	gossipPart  = 8 << 20 // gossip.PartSize
)

// Mesh is what Books needs of the mesh.
type Mesh interface {
	// Peers returns the other nodes that are alive or have failed.
	Peers() []Peer
	// Call calls a service of another node.
	Call(ctx context.Context, node, service string, request []byte) ([]byte, error)
}

// Refusable is a Mesh that can refuse this node because another node has taken its name.
type Refusable interface {
	// RefusedBy returns the former peer that has said so, or "". Call still reaches that node.
	RefusedBy() string
}

// Peer is another node.
type Peer struct {
	Name    string
	ID      quota.NodeID // zero until the node's first report has arrived
	RTT     time.Duration
	IsAlive bool
	IsOlder bool // its release is not supported, so the ledger may lack its requests

	LacksEstimates bool // its release does not know Sheet.Estimates
}

// message is a request or an answer of Service. A request with a digest asks for a delta.
type message struct {
	digest []byte
	delta  []byte

	// A stopping node also sends the headings that the peer lacks, because gossip may not get to it any more.
	isLast         bool // the request asks for headingsDigest
	headingsDigest []byte
	headings       []byte
}

func (m *message) fields() protofields.Message {
	return protofields.Message{1: &m.digest, 2: &m.delta, 3: &m.isLast, 4: &m.headingsDigest, 5: &m.headings}
}

var (
	errStopped    = errors.New("this node is stopping")
	errIncomplete = errors.New("the peer lacks too much for one call")
)

// Serve answers a call of Service.
func (b *Books) Serve(request []byte) ([]byte, error) {
	var theirs, answer message
	if err := theirs.fields().Read(request, 0); err != nil {
		return nil, err
	}
	if err := b.headings.Merge(theirs.headings); err != nil {
		return nil, err
	}
	// A stopping peer must not take this node for the holder of its last batch, so errStopped is passed on.
	if err := b.merge(theirs.delta); err != nil {
		return nil, err
	}
	if theirs.digest == nil {
		return nil, nil
	}
	delta, err := b.deltaForCall(theirs.digest)
	if err != nil {
		return nil, err
	}
	answer.delta = delta
	answer.digest = b.Digest()
	if theirs.isLast {
		answer.headingsDigest = b.headings.Digest()
	}
	return answer.fields().Append(nil, 0), nil
}

func (b *Books) deltaForCall(digest []byte) ([]byte, error) {
	delta, err := b.deltaUpTo(digest, callPart)
	if len(delta) > maxCallData {
		return nil, errIncomplete
	}
	return delta, err
}

// exchange fetches what this node lacks from a peer, and sends what the peer lacks.
func (b *Books) exchange(ctx context.Context, mesh Mesh, peer string, isLast bool) error {
	call := func(request message) (answer message, err error) {
		data, err := mesh.Call(ctx, peer, Service, request.fields().Append(nil, 0))
		if err == nil {
			err = answer.fields().Read(data, 0)
		}
		return answer, err
	}
	theirs, err := call(message{digest: b.Digest(), isLast: isLast})
	if err != nil {
		return err
	}
	if err := b.Merge(theirs.delta); err != nil {
		return err
	}
	if theirs.headingsDigest != nil {
		// The counts matter more, and the peer can reconstruct their headings.
		if lacking, _ := b.headings.Delta(theirs.headingsDigest); lacking != nil && len(lacking) <= maxCallData {
			_, _ = call(message{headings: lacking})
		}
	}
	delta, err := b.deltaForCall(theirs.digest)
	if err != nil || delta == nil {
		return err
	}
	if _, err = call(message{delta: delta}); err == nil && len(delta) >= callPart {
		return errIncomplete
	}
	return err
}

func partners(mesh Mesh) []Peer {
	return slices.DeleteFunc(mesh.Peers(), func(p Peer) bool { return !p.IsAlive || p.IsOlder || p.ID == 0 })
}

func (b *Books) exchangeWithAny(ctx context.Context, mesh Mesh) {
	peers := partners(mesh)
	if len(peers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	peer := peers[rand.IntN(len(peers))].Name
	if err := b.exchange(ctx, mesh, peer, false); err != nil && ctx.Err() == nil {
		b.log.Debug().Err(err).Str("peer", peer).Msg("could not exchange the counts of monthly quotas")
	}
}

// deliverLast returns when a peer has all counts of this stopped process, or all peers have failed. It tries the
// nearest peers first.
func (b *Books) deliverLast(ctx context.Context, mesh Mesh) {
	ctx, cancel := context.WithTimeout(ctx, lastTimeout)
	defer cancel()
	peers := partners(mesh)
	slices.SortFunc(peers, func(a, b Peer) int { return cmp.Compare(a.RTT, b.RTT) })
	if refusing, ok := mesh.(Refusable); ok && refusing.RefusedBy() != "" {
		peers = slices.Insert(peers, 0, Peer{Name: refusing.RefusedBy()})
	}
	var calls errgroup.Group
	calls.SetLimit(lastCalls)
	for _, peer := range peers {
		calls.Go(func() error {
			if ctx.Err() == nil && b.exchange(ctx, mesh, peer.Name, true) == nil {
				cancel()
			}
			return nil
		})
	}
	_ = calls.Wait() // the calls return no errors
}

// Digest implements gossip.State.
func (b *Books) Digest() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.Digest()
}

// Delta implements gossip.State.
func (b *Books) Delta(digest []byte) ([]byte, error) { return b.deltaUpTo(digest, gossipPart) }

func (b *Books) deltaUpTo(digest []byte, limit int) ([]byte, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.Delta(b.now(), digest, limit)
}

// Changes implements gossip.State. Nothing is pushed.
func (b *Books) Changes(int) (data []byte, oversized bool) { return nil, false }

// Merge implements gossip.State. A process that has stopped ignores the data.
func (b *Books) Merge(data []byte) error {
	if err := b.merge(data); !errors.Is(err, errStopped) {
		return err
	}
	return nil
}

func (b *Books) merge(data []byte) error {
	err := errStopped
	b.change(func(now ledger.Now) { err = b.ledger.Merge(now, data) })
	return err
}
