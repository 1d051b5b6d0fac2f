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
	m.send(user, a, 75, 0) // so few tokens are left that the next request waits
	m.restartAlone(home)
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
	if got := m.send(home, a, 100, ms); got > 28 {
		t.Errorf("%d more requests are admitted after 76 of a burst of 100", got)
	}
}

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
