package budget

import "runtime/metrics"

// Heap is the memory of the Go runtime at one moment. Sizes are in bytes, and include stacks and the runtime's own
// structures. They leave out free memory, which the runtime reuses or returns to the system.
type Heap struct {
	Live        int64 // counts the objects that the last garbage collection found to be in use
	Allocated   int64 // counts all objects, of which some are garbage
	Collections uint64
}

// ReadHeap returns the current figures of this process.
func ReadHeap() Heap {
	samples := [...]metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"},
	}
	metrics.Read(samples[:])
	value := func(i int) int64 { return int64(samples[i].Value.Uint64()) }
	allocated := value(0) - value(1) - value(2) - value(3)
	return Heap{Live: allocated - value(4) + value(5), Allocated: allocated, Collections: samples[6].Value.Uint64()}
}
