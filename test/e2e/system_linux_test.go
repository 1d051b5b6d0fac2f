package e2e

import "golang.org/x/sys/unix"

// setSoftLimit changes a resource limit of a running process, and returns the previous value.
func setSoftLimit(pid, resource int, value uint64) (previous uint64, err error) {
	var limit unix.Rlimit
	if err := unix.Prlimit(pid, resource, nil, &limit); err != nil {
		return 0, err
	}
	previous = limit.Cur
	limit.Cur = min(value, limit.Max)
	return previous, unix.Prlimit(pid, resource, &limit, nil)
}
