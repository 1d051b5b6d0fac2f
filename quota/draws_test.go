package quota_test

import "testing"

// draws returns how many of n seeds or keys a test tries. make test tries a twentieth, and make ci all of them.
func draws(n uint64) uint64 {
	if testing.Short() {
		return n / 20
	}
	return n
}

// skipLarge leaves a test of many keys to make ci.
func skipLarge(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("uses many keys; make test-long runs it")
	}
}
