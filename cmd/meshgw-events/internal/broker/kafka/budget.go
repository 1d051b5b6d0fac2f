package kafka

const (
	// readAheadBytes is divided evenly among the partitions that a replica reads, of all topics. They may borrow as much
	// again. The garbage collector lets the heap grow to five times the sum.
	readAheadBytes = 16 << 20
	// eventOverhead is about what an event takes in memory besides its key, data and headers.
	eventOverhead = 768
)

// allowance returns how much of a resource one of n partitions may hold, if it holds own and all partitions together
// hold used. Each partition has an even share of size, whatever the others hold. It may borrow more until size is used
// up, so all partitions together hold at most twice the size.
func allowance(size, n, own, used int64) int64 {
	return max(1, size/max(n, 1), own+size-used)
}
