package health

import (
	"slices"
	"strconv"
	"strings"

	"github.com/meshgw/meshgw/failover"
)

// maxSumPart is the size of a part of a sum, so that each fits into a packet: what does not has to be fetched.
const maxSumPart = 1100

func sumKey(id string, part int) string { return sumsPrefix + id + "/" + strconv.Itoa(part) }

// SetSum replaces the loads of all nodes of this node's region, if they have changed enough. nil withdraws them.
func (h *State) SetSum(sum []failover.Load) {
	parts := failover.SplitLoads(sum, maxSumPart)
	h.mu.Lock()
	for i := range parts {
		if i < len(h.reportedSum) && !failover.WorthSending(h.reportedSum[i], parts[i]) {
			parts[i] = h.reportedSum[i]
		}
	}
	h.reportedSum = parts
	h.mu.Unlock()
	for i, part := range parts {
		value := failover.AppendLoads(nil, failover.Loads{Incarnation: h.incarnation, Region: h.region, Loads: part})
		h.put(sumKey(h.self, i), value)
	}
	// The surplus parts may also be from an earlier start of this node.
	h.deleteSum(h.self, len(parts))
}

// deleteSum deletes the parts of a node's sum from the given one on.
func (h *State) deleteSum(id string, part int) {
	for key := sumKey(id, part); h.has(key); key = sumKey(id, part) {
		h.Delete(key)
		h.refresh(key)
		part++
	}
}

func (h *State) has(key string) bool {
	_, ok := h.Get(key)
	return ok
}

// sumOf returns a sum as far as its parts have arrived.
func (h *State) sumOf(id string) (sum failover.Loads) {
	for part := 0; ; part++ {
		value, _ := h.Get(sumKey(id, part))
		loads, _ := failover.DecodeLoads(value) // checkHealthEntry has validated it
		if loads.Incarnation == 0 || (part > 0 && loads.Incarnation != sum.Incarnation) {
			break
		}
		loads.Loads = append(sum.Loads, loads.Loads...)
		sum = loads
	}
	// After a change of the table, an upstream can be in two parts until both have arrived.
	byName := func(a, b failover.Load) int { return strings.Compare(a.Upstream, b.Upstream) }
	slices.SortStableFunc(sum.Loads, byName)
	sum.Loads = slices.CompactFunc(sum.Loads, func(a, b failover.Load) bool { return byName(a, b) == 0 })
	return sum.Sorted()
}
