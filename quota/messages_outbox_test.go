package quota_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestAHomeWhoseAnswersFillItsBudgetStillSendsReports(t *testing.T) {
	const nodes = 20
	hot, quiet := rate("hot", nodes*70, nodes*70), slots(4)
	a := ask(hot, "all")
	m := newMesh(t, nodes, hot, quiet)
	home := m.home(a)
	m.engines[home] = quota.New(m.now, quota.Config{Self: quota.NodeID(home + 1), Shards: 4, EgressBudget: 8 << 10})
	m.engines[home].Configure(m.now, m.limits)
	m.members(home, func(int) quota.MemberState { return quota.Alive })
	m.run(4 * time.Second)
	m.afterStep = func() {
		for i := range nodes {
			if i != home && (int(m.now/ms)+i)%20 == 0 {
				m.take(i, a)
			}
		}
	}
	m.run(3 * time.Second)
	for tenant := range 5 {
		if got := m.send(home, ask(quiet, strconv.Itoa(tenant)), 3, ms); got != 3 {
			t.Errorf("%d of the 3 requests of tenant %d are admitted at the busy home", got, tenant)
		}
	}
}
