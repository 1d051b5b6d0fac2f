package failover

import (
	"math/bits"
	"time"
)

// hopelessPercent is the failure rate of a client whose requests would fail in any region.
const hopelessPercent = 90

// hopelessClients returns the clients whose moved requests all fail. If these are most clients, the region is the cause,
// and no client is hopeless.
func hopelessClients(now time.Time, moved *evidence) uint64 {
	moved.collect(now)
	failing, served := moved.groups(now, time.Time{}, hopelessPercent)
	if bits.OnesCount64(failing) > bits.OnesCount64(served) {
		return 0
	}
	return failing
}
