package quota_test

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/wire"
)

func TestAnEditThatEnlargesTheStandingSharesAddsNoSlots(t *testing.T) {
	for name, undo := range map[string]func(*quota.Limit){
		"the queue is removed":    func(l *quota.Limit) { l.Hold = 10 * time.Second },
		"when_isolated is raised": func(l *quota.Limit) { l.Isolated = 0.05 },
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(30) {
				after := slots(60)
				before := *after
				undo(&before)
				m := newMesh(t, 4, &before)
				m.rng = newRand(seed)
				m.placeInRegions()
				clients := make([]slotClient, 48+seed)
				s := &slotTenant{mesh: m, ask: ask(&before, "acme"), nodes: []int{0}, clients: clients, longest: time.Hour}
				m.afterStep = s.step
				m.run(3 * time.Second)
				m.change(after)
				s.ask = ask(after, "acme")
				m.run(time.Duration(seed%3) * 2 * time.Second)
				s.nodes = []int{1, 2, 3}
				s.clients = append(s.clients, make([]slotClient, 30)...)
				m.run(5 * time.Second)
				if s.peak != 60 {
					t.Errorf("seed %d: up to %d slots were in use, want 60", seed, s.peak)
				}
			}
		})
	}
}

// For three seconds after a partition, the home has only its reduced part of the limit, which is less than all shares.
func TestAHomeKeepsItsStandingShareWhenAPartitionReturnsAtOnce(t *testing.T) {
	l := slots(200)
	m := newMesh(t, 5, l)
	a := ask(l, "acme")
	home := m.home(a)
	m.cut = func(from, to int) bool { return from == home || to == home }
	m.members(home, func(int) quota.MemberState { return quota.Failed })
	m.run(15 * time.Second)
	m.members(home, func(int) quota.MemberState { return quota.Alive })
	for i := range 6 {
		if !m.acquire(home, a) {
			t.Fatalf("request %d is rejected, although it is the only one in progress", i+1)
		}
		m.release(home, a)
		m.run(450 * ms)
	}
}

// A node has no share in its first three seconds, so its first reports claim none.
func TestANodeThatIsCutOffJustAfterItsStartGetsItsStandingShare(t *testing.T) {
	l := slots(200)
	a := ask(l, "acme")
	for usedElsewhere, want := range map[int]int{0: 13, 200: 0} {
		m := newMesh(t, 3, l)
		home := m.home(a)
		node := (home + 1) % 3
		m.send(home, a, usedElsewhere, 10*ms)
		m.restartAlone(node)
		m.setState(node, quota.Alive)
		m.members(node, func(int) quota.MemberState { return quota.Alive })
		if usedElsewhere > 0 {
			m.send(node, a, 1, ms) // the node learns that the key is used up
		}
		m.cut = func(from, to int) bool { return from == node || to == node }
		got := m.send(node, a, 1, 5*time.Second)
		got += m.send(node, a, 12, ms)
		if got != want {
			t.Errorf("%d slots are used elsewhere: the node admits %d requests, want %d", usedElsewhere, got, want)
		}
	}
}

// The home of a key has just restarted too. It asks the node what it uses, and later has to learn again.
func TestANodeThatHasAskedForNoSlotsGetsItsStandingShareWhenItIsCutOff(t *testing.T) {
	l := slots(200)
	a := ask(l, "acme")
	m := newMesh(t, 3, l)
	home := m.home(a)
	node := (home + 1) % 3
	m.restartAlone(node)
	m.members(node, func(int) quota.MemberState { return quota.Alive })
	m.cut = func(int, int) bool { return true }
	receive := func(message func([]byte) []byte) {
		if err := m.engines[node].Receive(m.now, message(wire.Header{Node: uint64(home + 1)}.Append(nil))); err != nil {
			t.Fatal(err)
		}
	}
	for _, level := range []float64{1, 0} {
		m.run(10 * ms)
		receive((&wire.Inquiry{Key: uint64(a.Key), Limit: l.RecordID()}).Append)
		var out quota.Output
		m.engines[node].Poll(m.now, &out)
		_, sent, _, err := wire.Decode(out.Datagrams[0].Data, nil)
		if err != nil {
			t.Fatal(err)
		}
		receive((&wire.Grant{Key: uint64(a.Key), Seq: sent[0].Report.Seq, Level: level}).Append)
	}
	m.run(6 * time.Second)
	if !m.acquire(node, a) {
		t.Error("the only request is rejected")
	}
}

// The reports of the other nodes arrive while the home still takes them for unreachable.
func TestNodesKeepTheirStandingSharesWhenAPartitionEndsForAMoment(t *testing.T) {
	l := slots(200)
	m := newMesh(t, 5, l)
	a := ask(l, "acme")
	home := m.home(a)
	isCutOff := true
	m.cut = func(from, to int) bool { return isCutOff && (from == home || to == home) }
	m.members(home, func(int) quota.MemberState { return quota.Suspect })
	others := []int{(home + 1) % 5, (home + 2) % 5, (home + 3) % 5, (home + 4) % 5}
	for _, node := range others {
		m.fill(node, a, 1)
	}
	isCutOff = false
	m.run(1200 * ms)
	isCutOff = true
	for _, node := range others {
		if got := m.send(node, a, 4, ms); got != 4 {
			t.Errorf("node %d admits %d of 4 requests, although its standing share is 8", node+1, got)
		}
	}
}
