package budget

import "sync"

const (
	// garbageShare keeps 1/10 of the node's limit free for garbage. With less, the collector would run all the time.
	garbageShare = 10

	// baseGrowth is by how many bytes a node grows after its route table was published, even without load. The
	// records of recent requests and the metrics fill up.
	baseGrowth = 16 << 20

	// minShare gives requests 1/5 of the node's limit, however large the route table is. Rejecting requests cannot
	// make the table smaller.
	minShare = 5

	// settleAfter is the number of collections that unreserved memory must survive to become part of the base.
	settleAfter = 20

	// stepShare makes 1/16 of the budget the least amount that is worth a garbage collection.
	stepShare = 16
)

// Meter adds measured memory to a Budget: the live heap as far as the reservations do not explain it, and the
// buffers of sockets. It is safe for concurrent use.
//
// The node's base, which is mainly its route table, does not count as used. It makes the budget smaller instead,
// so an idle node has an empty budget. The base cannot be measured by itself. The Meter takes the memory that
// the reservations do not explain as the base, but never more than the heap has held at all times since the table
// was published. Memory that stays for long joins the base too, as far as the node's limit has room for it.
type Meter struct {
	budget    *Budget
	nodeLimit int64

	mu          sync.Mutex // guards the rest
	collections uint64     // Heap.Collections of the last observation
	reserved    int64      // the reservations at the last observation
	unreserved  int64      // the live heap beyond the reservations, at the last collection
	base        int64
	maxBase     int64
	lasting     int64 // the lowest value of unreserved in the last few collections
	survived    int   // the number of these collections
}

// NewMeter returns a Meter for b, whose node may use nodeLimit bytes in all.
func NewMeter(b *Budget, nodeLimit int64) *Meter {
	b.advances.age()
	return &Meter{budget: b, nodeLimit: nodeLimit}
}

// NodeLimit returns how many bytes the node may use in all.
func (m *Meter) NodeLimit() int64 { return m.nodeLimit }

// ObserveHeap brings the budget up to date with h.
func (m *Meter) ObserveHeap(h Heap) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.observe(h)
	m.apply()
}

// ObserveNewTable is ObserveHeap right after a route table was published.
func (m *Meter) ObserveNewTable(h Heap) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.observe(h)
	m.maxBase = h.Allocated // the last collection may not have seen the table
	m.apply()
}

// ObserveSockets brings the budget up to date with the bytes that the kernel holds for the node's sockets.
func (m *Meter) ObserveSockets(bytes int64) {
	m.budget.sockets.Store(bytes)
	m.budget.advances.age()
}

// MayBeTooLow reports whether so much was allocated since the last collection that the node could miss its limit.
// Only a collection shows how much of it is still in use, and the runtime may wait with that until the limit is reached.
func (m *Meter) MayBeTooLow(h Heap) bool {
	limit := m.budget.Limit()
	return h.Allocated-h.Live > max(limit/stepShare, (limit-m.budget.Used())/2)
}

// MayBeTooHigh reports whether the result of the last collection restricts the node. A node that rejects requests
// allocates little, so the runtime would not notice for minutes that the memory has become free.
func (m *Meter) MayBeTooHigh() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.budget.IsTight() && m.unexplainedHeap() > 0
}

// observe compares the live heap with the reservations only after a collection. In between, memory that requests
// have given back would look unexplained. The caller holds m.mu.
func (m *Meter) observe(h Heap) {
	reserved := m.budget.reserved()
	if h.Collections > m.collections {
		m.collections = h.Collections
		m.unreserved = h.Live - max(reserved, m.reserved)
		m.maxBase = min(m.maxBase, h.Live)
		m.settle()
	}
	m.reserved = reserved
}

// settle lets the base grow by memory that rejections evidently do not free, such as the users that limits remember.
// That memory would otherwise restrict the node for ever, although the node is below its limit. The caller holds m.mu.
func (m *Meter) settle() {
	if m.survived == 0 || m.unreserved < m.lasting {
		m.lasting = m.unreserved
	}
	m.survived = (m.survived + 1) % settleAfter
	if m.survived == 0 {
		most := m.nodeLimit - m.nodeLimit/garbageShare - m.nodeLimit/minShare - baseGrowth
		m.maxBase = max(m.maxBase, min(m.lasting, most))
	}
}

// apply updates the budget. The caller holds m.mu.
func (m *Meter) apply() {
	m.base = min(m.maxBase, max(m.base, m.unreserved))
	room := m.nodeLimit - m.nodeLimit/garbageShare - m.base
	m.budget.limit.Store(min(sizeFor(m.nodeLimit), max(room, m.nodeLimit/minShare)))
	m.budget.unexplained.Store(m.unexplainedHeap())
}

// unexplainedHeap returns the part of the heap that is neither reserved nor provided for outside the budget. The
// caller holds m.mu.
func (m *Meter) unexplainedHeap() int64 {
	outside := m.nodeLimit - m.nodeLimit/garbageShare - sizeFor(m.nodeLimit)
	return max(0, m.unreserved-max(outside, m.base+baseGrowth))
}
