package health

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/state/crdt"
)

// StateName is the name of the replicated state. Other nodes know it, so it cannot change.
const StateName = "health"

// Each node writes a few keys. Verdicts change seldom and are sent at once. Loads are sent when they have changed
// enough; in a large mesh, only the sums of each region are: see failover.LoadSum.
const (
	verdictsPrefix = "verdicts/"
	loadsPrefix    = "loads/"
	sumsPrefix     = "sums/" // followed by id/part
)

// State holds what each node reports about endpoints and its spare capacity. It is a
// gossip.State. failover.View ignores reports of earlier incarnations.
type State struct {
	*crdt.Map // the reports, encoded
	// Partners has the heartbeats that arrive as datagrams.
	Partners failover.Heartbeats
	// Told has the loads that arrive as datagrams.
	Told        failover.LoadSum
	self        string
	incarnation uint32
	region      string

	mu            sync.Mutex // guards the fields below
	reportedLoads []failover.Load
	reportedSum   [][]failover.Load // in parts
	byNode        map[string]Report
	changes       uint64 // number of changes of verdicts
	revision      uint64 // number of changes of any report
}

// Report is the report of one node.
type Report struct {
	Verdicts failover.Verdicts
	Loads    failover.Loads
	// Sum has the loads of all nodes in the node's region. See SetSum.
	Sum failover.Loads
}

// New returns the empty state of the node with the given id.
func New(self string, incarnation uint32, region string) *State {
	// With these bounds, all entries together fit in one message.
	bounds := crdt.Bounds{
		Entries:          3 * 4096,
		Graves:           10_000,
		OldestGraveFirst: true,
		Key:              80,
		Value:            failover.MaxEncoded,
		Bytes:            32 << 20,
	}
	return &State{
		self:        self,
		incarnation: incarnation,
		region:      region,
		Map:         crdt.NewMap(bounds, checkHealthEntry),
		byNode:      map[string]Report{},
	}
}

// checkHealthEntry rejects values that cannot be decoded. Keys of newer versions are accepted
// unread.
func checkHealthEntry(key string, value []byte) (err error) {
	switch {
	case strings.HasPrefix(key, verdictsPrefix):
		_, err = failover.DecodeVerdicts(value)
	case strings.HasPrefix(key, loadsPrefix), strings.HasPrefix(key, sumsPrefix):
		_, err = failover.DecodeLoads(value)
	}
	return err
}

// SetVerdicts replaces the verdicts of this node and returns whether they changed.
func (h *State) SetVerdicts(verdicts []failover.Verdict) (news bool) {
	own := failover.Verdicts{Incarnation: h.incarnation, Region: h.region, Verdicts: verdicts}
	value := failover.AppendVerdicts(nil, own)
	return h.put(verdictsPrefix+h.self, value)
}

// put replaces an entry of this node and returns whether it changed.
func (h *State) put(key string, value []byte) (news bool) {
	// The incarnation is the upper half of the version, so that a restarted node replaces its
	// earlier entries.
	news = h.Put(key, uint64(h.incarnation)<<32, value)
	if news {
		h.refresh(key)
	}
	return news
}

// SetLoads replaces the loads of this node if they have changed enough. Without any, other nodes know only those that
// reporters add up.
func (h *State) SetLoads(loads []failover.Load) {
	key := loadsPrefix + h.self
	if len(loads) == 0 && h.Version(key) == 0 {
		return
	}
	h.mu.Lock()
	if failover.WorthSending(h.reportedLoads, loads) {
		h.reportedLoads = loads
	}
	own := failover.Loads{Incarnation: h.incarnation, Region: h.region, Loads: h.reportedLoads}
	value := failover.AppendLoads(nil, own)
	h.mu.Unlock()
	h.put(key, value)
}

// ReceiveHeartbeat takes a datagram with the heartbeat of another node, maybe with loads. A malformed one counts as lost.
func (h *State) ReceiveHeartbeat(datagram []byte) {
	node, loads, err := failover.DecodeHeartbeat(datagram)
	if err != nil {
		return
	}
	now := time.Now()
	h.Partners.Heard(now, node)
	if len(loads.Loads) > 0 {
		h.Told.Receive(now, node, loads)
	}
}

// DeleteNode deletes the reports of a node on all nodes. They return if the node publishes
// again.
func (h *State) DeleteNode(id string) {
	for _, key := range []string{verdictsPrefix + id, loadsPrefix + id} {
		h.Delete(key)
		h.refresh(key)
	}
	h.deleteSum(id, 0)
}

// Of returns the report of a node.
func (h *State) Of(id string) Report {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.byNode[id]
}

// Nodes returns the ids of all nodes with a report.
func (h *State) Nodes() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.byNode))
}

// VerdictChanges returns how often the verdicts of any node have changed.
func (h *State) VerdictChanges() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.changes
}

// Revision returns a number that has changed when Of returns something else for any node.
func (h *State) Revision() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.revision
}

// refresh decodes the value of a key.
func (h *State) refresh(key string) {
	kind, id, _ := strings.Cut(key, "/")
	id, _, _ = strings.Cut(id, "/")
	h.mu.Lock()
	defer h.mu.Unlock()
	value, _ := h.Get(key) // a deleted value decodes as an empty report
	report := h.byNode[id]
	switch kind + "/" { // checkHealthEntry has validated the value
	case verdictsPrefix:
		h.changes++
		verdicts, _ := failover.DecodeVerdicts(value)
		report.Verdicts = verdicts.Sorted()
	case loadsPrefix:
		loads, _ := failover.DecodeLoads(value)
		report.Loads = loads.Sorted()
	case sumsPrefix:
		report.Sum = h.sumOf(id)
	default:
		return
	}
	h.store(id, report)
}

// store keeps a report, or removes it if it is empty. The caller holds h.mu.
func (h *State) store(id string, report Report) {
	h.revision++
	isEmpty := report.Verdicts.Incarnation == 0 &&
		report.Loads.Incarnation == 0 &&
		report.Sum.Incarnation == 0
	if isEmpty {
		delete(h.byNode, id)
		return
	}
	h.byNode[id] = report
}

// Merge implements gossip.State.
func (h *State) Merge(data []byte) error {
	changed, err := h.Map.Merge(data)
	for _, key := range changed {
		h.refresh(key)
	}
	if err != nil {
		return fmt.Errorf("merge health: %w", err)
	}
	return nil
}
