package roster

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A Tally is what a node knows of which living nodes serve the same route table as itself. After an edit the nodes
// send each other their tallies, with one bit for each node, and add them up. So within a few rounds all know that all
// serve the edit. That takes some hundred bytes for each, where reports of all nodes to all would grow with the square
// of their number.
//
// A Tally reads no clock and sends nothing. It is not safe for concurrent use.
type Tally struct {
	nodes []Served
	list  uint64 // hash of nodes. Bits of a node that has another list mean other nodes.
	self  int    // index in nodes; -1 if it is not there
	// table is the table that this node serves.
	table Table
	// serving marks the nodes that serve table.
	serving bitset
	asks    bool // the message wants an answer

	news bool // others have to know more than the last message said
	// moved is true if this node has switched to another table since the last message.
	moved bool
	since time.Time // when it began to serve its table
	next  time.Time // when a message is due, if there are news or nodes missing
}

// Table identifies a route table.
type Table struct {
	Version uint64
	Digest  string
}

// Served is a living node, and the table that it serves as far as is known.
type Served struct {
	ID, Name    string
	Incarnation uint32
	Table       Table
}

const (
	// directTallies is the largest number of other nodes to which a node itself says that it serves another table. In a
	// larger mesh it tells a few, and these tell others.
	directTallies = 16
	tallyFanout   = 2
	tallyRound    = 100 * time.Millisecond // between messages with news
	// quickEdit is how long it usually takes until all nodes serve an edit.
	quickEdit   = 500 * time.Millisecond
	askInterval = time.Second // between messages without news, while nodes are missing
)

// Update replaces what is known of the living nodes. self is the ID of this one, which is among them. The Tally may keep
// nodes, but does not modify them.
func (t *Tally) Update(now time.Time, self string, nodes []Served) {
	if byID := func(a, b Served) int { return cmp.Compare(a.ID, b.ID) }; !slices.IsSortedFunc(nodes, byID) {
		nodes = slices.SortedFunc(slices.Values(nodes), byID)
	}
	var hash xxhash.Digest
	for _, n := range nodes {
		_, _ = hash.WriteString(n.ID)
		_, _ = hash.Write(binary.BigEndian.AppendUint32(nil, n.Incarnation))
	}
	t.nodes = nodes
	t.list = hash.Sum64()
	t.serving = make(bitset, (len(nodes)+7)/8)
	t.self = slices.IndexFunc(nodes, func(n Served) bool { return n.ID == self })
	if t.self < 0 {
		return
	}
	if table := nodes[t.self].Table; table != t.table {
		t.table = table
		t.news = true
		t.moved = true
		t.since = now
		t.next = now
		if len(nodes)-1 > directTallies {
			t.next = now.Add(tallyRound) // until then many others have the edit, too
		}
	}
	for i, n := range nodes {
		if n.Table == t.table {
			t.serving.add(i)
		}
	}
}

// IsSettled reports whether all is known and told, so that no message will be due before the next Update or Receive.
func (t *Tally) IsSettled() bool {
	isAlone := t.self < 0 || len(t.nodes) < 2
	return isAlone || (!t.news && t.serving.size() == len(t.nodes))
}

// Next returns the message that is due at now, and the names of the nodes to send it to. There is none if all is known
// and told. random returns a number below n.
func (t *Tally) Next(now time.Time, random func(n int) int) (message []byte, to []string) {
	if t.IsSettled() || now.Before(t.next) {
		return nil, nil
	}
	others := len(t.nodes) - 1
	fanout := min(tallyFanout, others)
	t.asks = !t.moved || others > directTallies // else all others say it themselves about now
	if !t.asks {
		fanout = others
	}
	t.next = now.Add(t.round(now))
	if !t.news {
		t.next = now.Add(askInterval)
	}
	t.news = false
	t.moved = false
	for first, i := random(others), 0; i < fanout; i++ {
		to = append(to, t.nodes[(t.self+1+(first+i)%others)%len(t.nodes)].Name)
	}
	return t.encode(), to
}

// round returns the time between two messages with news. If nodes take long to serve an edit, news trickle in all the
// while, so it grows once a quick edit would be through.
func (t *Tally) round(now time.Time) time.Duration {
	return min(max(tallyRound, (now.Sub(t.since)-quickEdit)/2), askInterval/2)
}

// Receive adds the tally of another node. It returns those nodes that are now known to serve another table than before.
// There is an answer if the sender asks and knows less than this node.
func (t *Tally) Receive(now time.Time, message []byte) (changed []Served, answer []byte, sender string) {
	m, ok := decodeTally(message)
	if !ok || t.self < 0 {
		return nil, nil, ""
	}
	if m.list != t.list || m.self >= len(t.nodes) {
		return nil, nil, ""
	}
	if m.serving, ok = unpackBitset(m.serving, len(t.nodes)); !ok {
		return nil, nil, ""
	}
	sender = t.nodes[m.self].Name
	t.asks = true
	switch {
	case m.table.Version < t.table.Version && m.asks:
		return nil, t.encode(), sender
	case m.table.Version < t.table.Version:
		return nil, nil, ""
	case m.table.Version == t.table.Version && m.table != t.table:
		return nil, nil, "" // two edits at the same time; the nodes are about to merge them
	}
	if m.table != t.table { // this node will get the newer table soon
		return t.movedTo(m.table, m.serving), nil, ""
	}
	changed = t.movedTo(m.table, t.serving.addAll(m.serving))
	if len(changed) > 0 && len(t.nodes)-1 > directTallies && !t.news {
		t.news = true
		t.next = now.Add(t.round(now))
	}
	if m.asks && !m.serving.has(t.self) && !t.news { // then others may not have heard this node either
		t.news = true
		t.moved = true
		t.next = now.Add(tallyRound)
	}
	if m.asks && !bytes.Equal(m.serving, t.serving) {
		return changed, t.encode(), sender
	}
	return changed, nil, ""
}

// movedTo returns those of some other nodes that were not known to serve table, with that table.
func (t *Tally) movedTo(table Table, some bitset) (moved []Served) {
	for i := range t.nodes {
		if some.has(i) && i != t.self && t.nodes[i].Table != table {
			moved = append(moved, t.nodes[i])
			moved[len(moved)-1].Table = table
		}
	}
	return moved
}

// A bitset is a set of indexes. While it spreads, it has few of them at first and lacks few at last, so it is sent packed.
type bitset []byte

func (b bitset) add(i int)      { b[i/8] |= 1 << (i % 8) }
func (b bitset) has(i int) bool { return b[i/8]&(1<<(i%8)) != 0 }

// addAll adds the indexes of o, and returns those that were new.
func (b bitset) addAll(o bitset) (added bitset) {
	added = make(bitset, len(b))
	for i := range b {
		added[i] = o[i] &^ b[i]
		b[i] |= o[i]
	}
	return added
}

func (b bitset) size() (n int) {
	for _, x := range b {
		n += bits.OnesCount8(x)
	}
	return n
}

// How a bitset is packed is its first byte.
const (
	packedBits   = iota // one bit for each index
	packedIn            // gaps between the indexes that are in it
	packedAbsent        // gaps between those that are not
)

// pack encodes a set of indexes below n.
func (b bitset) pack(n int) bitset {
	packed := bitset{packedIn}
	in := b.size() <= n/2
	if !in {
		packed[0] = packedAbsent
	}
	for i, next := 0, 0; i < n; i++ {
		if b.has(i) != in {
			continue
		}
		packed = binary.AppendUvarint(packed, uint64(i-next))
		next = i + 1
		if len(packed) > len(b) {
			return append(bitset{packedBits}, b...)
		}
	}
	return packed
}

// unpackBitset returns false for malformed data.
func unpackBitset(packed []byte, n int) (b bitset, ok bool) {
	b = make(bitset, (n+7)/8)
	if len(packed) == 0 {
		return nil, false
	}
	kind := packed[0]
	rest := packed[1:]
	if kind == packedBits {
		return rest, len(rest) == len(b)
	}
	for i := 0; len(rest) > 0; i++ {
		gap, size := binary.Uvarint(rest)
		if size <= 0 || gap >= uint64(n-i) {
			return nil, false
		}
		i += int(gap)
		b.add(i)
		rest = rest[size:]
	}
	if kind == packedAbsent {
		for i := range n {
			b[i/8] ^= 1 << (i % 8)
		}
	}
	return b, true
}

// fieldList is the field of a tally that has its list, as fixed64.
const fieldList = 1

// fields returns the other ones. self is an index, and serving is packed.
func (t *Tally) fields(serving *bitset) protofields.Message {
	return protofields.Message{
		2: &t.self,
		3: &t.table.Version,
		4: &t.table.Digest,
		5: (*[]byte)(serving),
		6: &t.asks,
	}
}

func (t *Tally) encode() []byte {
	b := protowire.AppendFixed64(protowire.AppendTag(nil, fieldList, protowire.Fixed64Type), t.list)
	packed := t.serving.pack(len(t.nodes))
	return t.fields(&packed).Append(b, maxReport)
}

// decodeTally returns false for a malformed message. The bitset is still packed.
func decodeTally(message []byte) (t Tally, ok bool) {
	fields := t.fields(&t.serving)
	for f, err := range protofields.All(message) {
		if f.Num == fieldList {
			t.list = f.Number
		}
		if err != nil || fields.Set(f, maxReport) != nil {
			return t, false
		}
	}
	return t, true
}
