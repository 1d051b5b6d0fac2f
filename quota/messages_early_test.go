package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestAKeyStaysUsedUpIfItsNewHomeMeetsTheFormerHomeLast(t *testing.T) {
	l := rate("l", 2, 100)
	for offset := range 2 { // one of the two other nodes is the former home
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		home := m.home(a)
		user := (home + 1 + offset) % 3
		m.leave(home)
		m.run(4 * time.Second)
		m.spend((home+2-offset)%3, a)
		m.restartAlone(home)
		m.setState(home, quota.Alive)
		m.engines[home].SetMembers(m.now, []quota.Member{{ID: quota.NodeID(user + 1)}})
		meetsAllAt := m.now + 150*ms
		m.afterStep = func() {
			if m.now == meetsAllAt {
				m.members(home, func(int) quota.MemberState { return quota.Alive })
			}
		}
		if got := m.send(user, a, 100, 0); got > 4 {
			t.Errorf("node %d admits %d requests, and at most 4 tokens have refilled", user+1, got)
		}
	}
}
