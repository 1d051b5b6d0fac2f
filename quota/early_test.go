package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestANewHomeAnswersTheReportsThatArrivedBeforeItKnewTheirSenders(t *testing.T) {
	l := rate("l", 2, 100)
	m := newMesh(t, 2, l)
	a := ask(l, "acme")
	home := m.home(a)
	user := m.notHome(a)
	m.setState(home, quota.Left)
	m.run(4 * time.Second)
	m.send(user, a, 50, 0)
	m.incs[home]++
	m.engines[home] = quota.New(m.now, quota.Config{Self: quota.NodeID(home + 1), Incarnation: m.incs[home]})
	m.engines[home].Configure(m.now, m.limits)
	m.setState(home, quota.Alive)
	m.poll(user)
	m.run(20 * ms)
	ticket := m.take(user, a).Ticket
	m.run(50 * ms)

	m.cut = func(from, _ int) bool { return from == user } // nothing has to be repeated
	m.members(home, func(int) quota.MemberState { return quota.Alive })
	m.poll(home)
	m.run(20 * ms)
	if d, ok := m.answer(user, ticket); !ok || d.Verdict != quota.Allow {
		t.Errorf("got %+v (decided: %v), want the request to be admitted", d, ok)
	}
	if got := m.send(home, a, 100, ms); got > 53 {
		t.Errorf("%d more requests are admitted after 51 of a burst of 100", got)
	}
}
