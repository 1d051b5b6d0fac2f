package machine

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	quietCPU   = 0.05    // share of one CPU below which the process is quiet
	minGarbage = 8 << 20 // bytes; less is not worth a garbage collection
)

// ReleaseGarbage gives unused memory back to the system when the process has become quiet, until
// ctx ends. By itself the Go runtime keeps as much as the live objects take: after many handshakes
// that is more than the connections need.
func ReleaseGarbage(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for at, cpu := time.Now(), CPUTime(); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := time.Now()
		used := CPUTime()
		if quiet := (used - cpu).Seconds() < quietCPU*now.Sub(at).Seconds(); quiet && hasGarbage() {
			debug.FreeOSMemory()
		}
		at = now
		cpu = CPUTime() // read again, so that the collection itself is not counted
	}
}

// hasGarbage reports whether a collection would free much, compared with what it has to look at.
func hasGarbage() bool {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	metrics.Read(samples)
	held := samples[0].Value.Uint64() + samples[1].Value.Uint64()
	live := samples[2].Value.Uint64()
	return held > live+max(minGarbage, live/4)
}
