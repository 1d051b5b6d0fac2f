package gossip_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/test/meshtest"
)

// byName starts a node whose one seed is the name of all.
func (l *lab) byName(i int) *labNode {
	return l.start(fmt.Sprintf("n%d", i), fmt.Sprintf("10.0.0.%d", i), func(c *gossip.Config) { c.Seeds = []string{"mesh.test"} })
}

// restart stops all nodes together and starts them again with the peers that they
// remember.
func (l *lab) restart(nodes []*labNode) {
	for _, n := range nodes {
		n.stop()
	}
	l.nodes = nil
	for _, n := range nodes {
		<-n.ended
	}
	for _, n := range nodes {
		l.start(n.cfg.Name, n.host.IP, func(c *gossip.Config) { c.Seeds, c.Peers = n.cfg.Seeds, n.Peers() })
	}
}

func TestNodesWhoseSeedsAreOneNameFindEachOtherInAnyOrder(t *testing.T) {
	for seed := range uint64(50) {
		rng := rand.New(rand.NewPCG(seed, 0))
		bubble(t, func(l *lab) {
			l.net.Name("mesh.test", "10.0.0.1", "10.0.0.2", "10.0.0.3")
			for _, i := range rng.Perm(3) {
				l.byName(i + 1)
				time.Sleep(time.Duration(rng.Int64N(int64(3 * time.Second))))
			}
			l.within(5*time.Second, "three see three", func() bool { return l.allSee(3) })
		})
	}
}

func TestNodesJoinThroughANameWhoseAddressesGrow(t *testing.T) {
	bubble(t, func(l *lab) {
		l.byName(1) // before the name exists
		time.Sleep(20 * time.Second)
		l.net.Name("mesh.test", "10.0.0.1")
		time.Sleep(20 * time.Second)
		for i := 2; i <= 5; i++ {
			l.byName(i) // finds the first by the name, which does not list the new one yet
		}
		l.within(5*time.Second, "five see five", func() bool { return l.allSee(5) })
	})
}

// Two halves that have never met: each has its own name, and then all have one.
func TestANameThatLeadsToTwoMeshesMakesThemOne(t *testing.T) {
	bubble(t, func(l *lab) {
		l.net.Name("mesh.test", "10.0.0.1", "10.0.0.2")
		l.byName(1)
		l.byName(2)
		l.within(5*time.Second, "two see two", func() bool { return l.allSee(2) })
		l.net.Name("mesh.test", "10.0.0.3", "10.0.0.4")
		l.byName(3)
		l.byName(4)
		time.Sleep(5 * time.Second)
		l.net.Name("mesh.test", "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4")
		l.within(25*time.Second, "four see four", func() bool { return l.allSee(4) })
	})
}

func TestASlowNameServerDelaysNoOtherSeed(t *testing.T) {
	bubble(t, func(l *lab) {
		l.net.DelayNames(10 * time.Second)
		for i := 1; i <= 3; i++ {
			l.start(fmt.Sprintf("n%d", i), fmt.Sprintf("10.0.0.%d", i), func(c *gossip.Config) { c.Seeds = []string{"gone.test", "10.0.0.1"} })
		}
		l.within(4*time.Second, "three see three", func() bool { return l.allSee(3) })
	})
}

// They know each other by `serf join` alone, and each has seen the others leave.
func TestNodesJoinedByHandFindEachOtherAfterAllWereStopped(t *testing.T) {
	for _, off := range []time.Duration{0, 10 * time.Hour} {
		bubble(t, func(l *lab) {
			for i := 1; i <= 4; i++ {
				l.start(fmt.Sprintf("n%d", i), fmt.Sprintf("10.0.0.%d", i), func(c *gossip.Config) { c.Seeds = nil })
			}
			for _, n := range l.nodes[1:] {
				<-n.Started()
				if err := n.JoinByHand("10.0.0.1:7946"); err != nil {
					t.Fatal(err)
				}
			}
			l.within(5*time.Second, "four see four", func() bool { return l.allSee(4) })
			nodes := l.nodes
			for _, n := range nodes {
				n.stop()
			}
			for _, n := range nodes {
				<-n.ended
			}
			time.Sleep(off)
			l.restart(nodes)
			l.within(5*time.Second, "four see four again", func() bool { return l.allSee(4) })
		})
	}
}

func TestAMemberThatLeftIsForgottenAfterTenMinutes(t *testing.T) {
	bubble(t, func(l *lab) {
		nodes := append([]*labNode(nil), l.mesh(3)...)
		nodes[2].stop()
		<-nodes[2].ended
		l.nodes = nodes[:2]
		time.Sleep(11 * time.Minute)
		for _, p := range nodes[0].Peers() {
			if p.Name == "n3" {
				t.Errorf("still remembered: %+v", p)
			}
		}
	})
}

func TestANodeOfAnotherMeshAtAFormerAddressIsNotJoined(t *testing.T) {
	bubble(t, func(l *lab) {
		nodes := append([]*labNode(nil), l.mesh(2)...)
		for _, n := range nodes {
			n.stop()
			<-n.ended
		}
		l.nodes = nil
		other := l.start("other", "10.0.0.2", func(c *gossip.Config) { c.Seeds = nil })
		back := l.start("n1", "10.0.0.1", func(c *gossip.Config) { c.Seeds, c.Peers = nil, nodes[0].Peers() })
		time.Sleep(time.Minute)
		if alive(other.Mesh) != 1 || alive(back.Mesh) != 1 {
			t.Errorf("the two meshes have become one: %+v", other.Members())
		}
	})
}

func TestALiveMemberThatIsPrunedStaysAMember(t *testing.T) {
	bubble(t, func(l *lab) {
		nodes := l.mesh(3)
		missing := false
		if err := nodes[0].ForceLeave("n2", true); err != nil {
			t.Fatal(err)
		}
		for range 1000 {
			time.Sleep(10 * time.Millisecond)
			missing = missing || alive(nodes[0].Mesh) < 3
		}
		if !missing {
			t.Log("no node has noticed")
		}
		l.within(time.Second, "three see three", func() bool { return l.allSee(3) })
	})
}

func TestAFailedMemberThatIsPrunedIsNotSearchedFor(t *testing.T) {
	bubble(t, func(l *lab) {
		nodes := append([]*labNode(nil), l.mesh(3)...)
		l.die(nodes[2])
		l.within(time.Minute, "n3 has failed", func() bool { return l.allSee(2) })
		if err := nodes[0].ForceLeave("n3", true); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		for _, n := range l.nodes {
			for _, p := range n.Peers() {
				if p.Name == "n3" && p.Left.IsZero() {
					t.Errorf("%s still looks for %+v", n.cfg.Name, p)
				}
			}
		}
	})
}

func TestOneOfTwoNodesWithTheSameIDStops(t *testing.T) {
	bubble(t, func(l *lab) {
		l.mesh(3)
		clone := l.start("n4", "10.0.0.4", func(c *gossip.Config) { c.ID = "id-n2" })
		select {
		case <-clone.ended:
		case <-time.After(time.Minute + 15*time.Second): // it asks one of its three peers about every 15 seconds
			t.Fatal("it runs on")
		}
		if !errors.Is(clone.err, gossip.ErrIDInUse) {
			t.Errorf("got %v", clone.err)
		}
		l.nodes = l.nodes[:3]
		l.within(15*time.Second, "three see three", func() bool { return l.allSee(3) })
	})
}

func TestANodeWithACertificateJoinsAtTheLongestRoundTripOfTheDefaultProfile(t *testing.T) {
	const roundTrip = 400 * time.Millisecond
	bubble(t, func(l *lab) {
		l.net.SetPaths(func(_, _ string) meshtest.Path { return meshtest.Path{Delay: roundTrip / 2} })
		issue := gossip.NewTestCA(l.t)
		withCertificate := func(c *gossip.Config) { c.TLS = issue(c.Name) }
		l.start("near", "10.0.0.1", withCertificate).state.Put("word", 1, []byte("v"))
		far := l.start("far", "10.0.0.2", withCertificate)
		l.within(20*time.Second, "the node joins", func() bool { return l.allSee(2) && far.has("word", "v") })
	})
}
