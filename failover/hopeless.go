package failover

import (
	"math/bits"
	"time"
)

// hopelessPercent is the failure rate of a client whose requests would fail in any region.
const hopelessPercent = 90

// A region fails the moved requests if movedPercent of them get errors, the latest within movedMemory. That is above the
// errors of a working service, and below those of a service that gets half as much again as it can serve.
const (
	movedPercent = 20
	movedMemory  = 5 * time.Second
)

// failsMoved adds the latest results of the moved requests, and returns Judgement.FailsMoved. The errors of a few
// clients among many do not count, because these clients would fail in any region.
func failsMoved(now time.Time, moved *evidence, batch tally) bool {
	moved.streak = moved.streak.plus(now, batch)
	if !moved.streak.reaches(movedPercent) || now.Sub(moved.streak.failedAt) > movedMemory {
		moved.streak = tally{}
	}
	if moved.streak.failures < fewFailures {
		return false
	}
	failing, served := moved.groups(now, time.Time{}, movedPercent)
	return bits.OnesCount64(failing) >= manyClients || bits.OnesCount64(failing) > bits.OnesCount64(served)
}

// hopelessClients returns the clients whose moved requests all fail. If these are most clients, the region is the cause,
// and no client is hopeless.
func hopelessClients(now time.Time, moved *evidence) uint64 {
	failing, served := moved.groups(now, time.Time{}, hopelessPercent)
	if bits.OnesCount64(failing) > bits.OnesCount64(served) {
		return 0
	}
	return failing
}
