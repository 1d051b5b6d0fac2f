package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
)

func TestALimitThatFailsOpenHoldsInAHealthyMesh(t *testing.T) {
	for name, l := range map[string]*quota.Limit{"concurrency": slots(20), "rate": rate("l", 1, 20)} {
		l.Open = true
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		for i := range m.engines {
			m.acquire(i, a)
			m.release(i, a)
		}
		m.run(25 * time.Second)
		admitted := 0
		for i := range m.engines {
			admitted += m.send(i, a, 30, 0)
		}
		if most := 20 + int(3*l.Rate); admitted < 20 || admitted > most {
			t.Errorf("%s: %d requests were admitted, want 20 to %d", name, admitted, most)
		}
	}
}

func TestALimitThatFailsOpenAdmitsRequestsWhoseAnswerIsMissing(t *testing.T) {
	for name, l := range map[string]*quota.Limit{"concurrency": slots(20), "rate": rate("l", 1, 20)} {
		l.Open = true
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		m.cut = func(int, int) bool { return true }
		if admitted := m.send(m.notHome(a), a, 20, 0); admitted != 20 {
			t.Errorf("%s: %d of 20 requests were admitted", name, admitted)
		}
	}
}

func TestRequestsThatHaveFailedOpenCountAfterThePartition(t *testing.T) {
	l := slots(10)
	l.Open = true
	m := newMesh(t, 3, l)
	a := ask(l, "acme")
	node := m.notHome(a)
	m.members(node, func(int) quota.MemberState { return quota.Failed })
	m.fill(node, a, 30)
	m.members(node, func(int) quota.MemberState { return quota.Alive })
	m.run(10 * time.Second)
	for range 10 {
		m.release(node, a)
	}
	m.run(time.Second)
	if m.acquire(node, a) {
		t.Error("a request is admitted while 20 requests use a limit of 10")
	}
}

func TestALimitThatFailsOpenAdmitsAQuietClientWhileItsHomeHangs(t *testing.T) {
	for name, l := range map[string]*quota.Limit{"concurrency": slots(10), "rate": rate("l", 100, 100)} {
		l.Open = true
		m := newMesh(t, 3, l)
		a := ask(l, "acme")
		node := m.notHome(a)
		m.cut = func(int, int) bool { return true }
		for request := range 250 {
			if !m.acquire(node, a) {
				t.Fatalf("%s: request %d is rejected", name, request)
			}
			m.release(node, a)
			m.run(20 * ms)
		}
	}
}
