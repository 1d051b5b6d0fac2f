package budget

import (
	"math"
	"runtime/debug"
)

// baseCost is what a node with a small route table needs outside the budget, in bytes.
const baseCost = 40 << 20

// DefaultSize returns the budget for the Go runtime's memory limit. Without a limit, it returns a quarter of
// the machine's memory, or 0 if that is unknown.
func DefaultSize() int64 {
	if limit := NodeLimit(); limit > 0 {
		return sizeFor(limit)
	}
	return physicalMemory() / 4
}

// NodeLimit returns the Go runtime's memory limit, or 0 if there is none.
func NodeLimit() int64 {
	limit := debug.SetMemoryLimit(-1)
	if limit == math.MaxInt64 {
		return 0
	}
	return min(limit, math.MaxInt64/1000) // percentages of it must not overflow
}

// sizeFor returns four fifths of limit. The rest is for the route table and for garbage that is not collected
// yet. Of a small limit, the rest is baseCost, but at most half.
func sizeFor(limit int64) int64 { return max(limit/2, limit-max(limit/5, baseCost)) }
