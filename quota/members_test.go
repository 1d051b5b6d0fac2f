package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// A firewall can refuse connections like the machine of a process that has ended. Then each side of a partition believes
// that the other side has ended.
func TestAMinorityKeepsToItsPartThoughConnectionsAreRefused(t *testing.T) {
	l := rate("l", 200, 200)
	m := newMesh(t, 5, l)
	side := func(i int) bool { return i < 2 }
	admitted := func(d time.Duration) float64 {
		return float64(len(m.load(d, func(int) float64 { return 100 }, ask(l, "a")))) / d.Seconds()
	}
	admitted(5 * time.Second)
	m.cut = func(from, to int) bool { return side(from) != side(to) }
	for i, e := range m.engines {
		var all []quota.Member
		for j := range m.engines {
			other := quota.Member{ID: quota.NodeID(j + 1)}
			if side(i) != side(j) {
				other.State, other.Refused = quota.Failed, true
			}
			all = append(all, other)
		}
		e.SetMembers(m.now, all)
	}
	admitted(5 * time.Second)
	if got := admitted(10 * time.Second); got < 195 || got > 245 { // all, and half of two fifths
		t.Errorf("%v/s are admitted by both sides together, want 200 to 240", got)
	}
}
