package budget

import (
	"math"
	"runtime/debug"
)

// DefaultSize returns half of the Go runtime's memory limit. The other half is for the route table and for
// garbage that is not collected yet. Without a limit, it returns a quarter of the machine's memory, or 0 if
// that is unknown.
func DefaultSize() int64 {
	if limit := debug.SetMemoryLimit(-1); limit != math.MaxInt64 {
		return min(limit/2, math.MaxInt64/1000) // percentages of it must not overflow
	}
	return physicalMemory() / 4
}
