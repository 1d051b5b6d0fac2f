package books

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/quota/ledger"
)

// maxNamed is how many nodes a warning names.
const maxNamed = 10

// UsedNow returns the use of a key since its last reset, including this node's latest requests.
func (b *Books) UsedNow(k quota.Key) int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	sealed, _ := b.ledger.Sum(b.SlotOf(k))
	return max(0, sealed+b.tally.of(k))
}

// InUse yields the counts of the periods that may be running, without those that resets have replaced. The loop must
// not use b.
func (b *Books) InUse(yield func(ledger.Entry) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	current := billing.MonthAt(b.wallTime())
	for _, month := range []billing.Month{current, current + 1} {
		for e := range b.ledger.Sums(month) {
			if e.Reset == b.resets[quota.Key(e.Key)] && e.Amount > 0 && !yield(e) {
				return
			}
		}
	}
}

// Months returns the open months that have had counts or headings, in order.
func (b *Books) Months() []billing.Month {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.openMonths()
}

// Size returns the number of counts, and when counts were last dropped for lack of room.
func (b *Books) Size() (keys int, trimmedAt time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ledger.Keys(), b.ledger.TrimmedAt()
}

// Gaps returns the reasons why the counts of a month may lack requests. For a closed month, Sheet knows more.
func (b *Books) Gaps(month billing.Month, peers []Peer) (reasons []string) {
	if name := b.damagedFile(month); name != "" {
		reasons = append(reasons, "this node has a damaged or incomplete file, see "+name+
			", and no other node has sent its counts. To accept the loss, run 'meshgw accept-loss'")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if month < b.oldest {
		return reasons
	}
	if names := b.missing(month, peers); len(names) > 0 {
		reasons = append(reasons, "this node may lack counts of "+prose.List(names, maxNamed)+
			". If a node will not return, run 'meshgw remove NAME'")
	}
	if names := olderNames(peers); b.IsActive() && len(names) > 0 {
		reasons = append(
			reasons,
			"the counts may lack requests of these nodes, which run meshgw 0.9.0 or older: "+
				prose.List(names, maxNamed),
		)
	} else if names := b.uncounted(month); len(names) > 0 {
		reasons = append(
			reasons,
			"the counts may be wrong, because these nodes have run meshgw 0.9.0 or older in this mesh: "+
				prose.List(names, maxNamed)+". To accept that, run 'meshgw remove NAME'",
		)
	}
	if b.ledger.HasLostTenants(month) {
		reasons = append(reasons, DroppedCounts)
	}
	return reasons
}

// DroppedCounts is the reason for a gap that lack of room has caused.
const DroppedCounts = "the mesh has dropped counts of this month, because it had no room for all of them"

// missing describes the nodes whose counts of a month may be missing. The caller holds mu.
func (b *Books) missing(month billing.Month, peers []Peer) (nodes []string) {
	now := b.now()
	for _, p := range b.ledger.Expected(now) {
		hasFailed := slices.ContainsFunc(
			peers,
			func(peer Peer) bool { return uint64(peer.ID) == p.Node && !peer.IsAlive },
		)
		if (p.IsLate() || hasFailed) && p.MayAffect(month) && !p.IsUncounted() {
			nodes = append(nodes, fmt.Sprintf("%s (since %s)", p.Name, p.BeatAt.Format(time.RFC3339)))
		}
	}
	if !b.IsActive() || month < billing.MonthAt(now.Wall) {
		return nodes
	}
	for _, peer := range peers { // a node can be cut off before its first heartbeat has arrived
		isOfPeer := func(p ledger.Process) bool { return p.Name == peer.Name }
		if !peer.IsAlive && !peer.IsOlder && !slices.ContainsFunc(b.ledger.Processes(), isOfPeer) {
			nodes = append(nodes, peer.Name)
		}
	}
	return nodes
}

// olderNames returns the names of the peers whose release is not supported.
func olderNames(peers []Peer) (names []string) {
	for _, p := range peers {
		if p.IsOlder {
			names = append(names, p.Name)
		}
	}
	return names
}

// noteOlder records the live peers whose release is not supported, because the gap stays after they have gone.
func (b *Books) noteOlder(peers []Peer) {
	for _, p := range peers {
		if p.IsOlder && p.IsAlive {
			b.change(func(now ledger.Now) { b.ledger.NoteUncounted(now, p.Name) })
		}
	}
}

// uncounted returns the nodes of unsupported releases that may have affected a month. The caller holds mu.
func (b *Books) uncounted(month billing.Month) (names []string) {
	for _, p := range b.ledger.Expected(b.now()) {
		if p.IsUncounted() && p.MayAffect(month) {
			names = append(names, p.Name)
		}
	}
	return names
}

// LostNodes returns the names of the nodes whose counts are late, and that are not among the live peers. A name can be
// listed although another node now has it.
func (b *Books) LostNodes(peers []Peer) (names []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range b.ledger.Expected(b.now()) {
		if p.IsLate() && !isAlive(p.Process, peers) {
			names = append(names, p.Name)
		}
	}
	return slices.Compact(names)
}

func isAlive(p ledger.Process, peers []Peer) bool {
	return slices.ContainsFunc(peers, func(peer Peer) bool {
		isKnownByName := peer.ID == 0 || (peer.IsOlder && p.IsUncounted())
		return peer.IsAlive && (uint64(peer.ID) == p.Node || (isKnownByName && peer.Name == p.Name))
	})
}

// EndNode declares that no further counts of a node are expected, unless the node is among the live peers. That ends
// the warnings about it at all nodes.
func (b *Books) EndNode(name string, peers []Peer) {
	b.change(func(now ledger.Now) {
		for _, expected := range b.ledger.Expected(now) {
			if expected.Name == name && !isAlive(expected.Process, peers) {
				b.ledger.End(expected.ID)
			}
		}
	})
}
