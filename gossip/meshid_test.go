package gossip_test

import (
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/meshrecord"
)

// forgetfulDir is a data directory that keeps nothing.
type forgetfulDir struct{}

func (forgetfulDir) Read(string) ([]byte, error)       { return nil, nil }
func (forgetfulDir) Write(string, []byte) error        { return nil }
func (forgetfulDir) SetAsideUnrecovered(string, error) {}

// startIn starts a node of the established mesh with an ID. The node has an entry under its own name.
func (l *lab) startIn(id meshrecord.ID, name, ip string, seeds ...string) *labNode {
	record, err := meshrecord.Open(forgetfulDir{}, true, zerolog.Nop())
	if err != nil {
		l.t.Fatal(err)
	}
	record.Establish(id)
	n := l.start(name, ip, func(c *gossip.Config) {
		c.Seeds = seeds
		c.Record = record
	})
	n.state.Put(name, 1, []byte("v"))
	return n
}

func TestAReusedAddressDoesNotMergeTwoMeshes(t *testing.T) {
	bubble(t, func(l *lab) {
		production := l.startIn(1, "production-1", "10.0.0.1")
		dead := l.startIn(1, "production-2", "10.0.0.2", "10.0.0.1:7946")
		time.Sleep(5 * time.Second)
		dead.host.Kill()
		staging := l.startIn(2, "staging", "10.0.0.2")
		production.state.Put("later", 1, []byte("v"))
		production.Push("words")
		time.Sleep(5 * time.Minute)
		if production.has("staging", "v") || staging.has("later", "v") || len(staging.Members()) != 1 {
			l.t.Errorf("the meshes have merged, and staging has the members %v", staging.Members())
		}
		if production.SerfStatus("staging") != "" || len(production.cfg.Record.Refusals()) != 1 {
			l.t.Errorf("production has the members %v, and refuses %q", production.Members(), production.cfg.Record.Refusals())
		}
	})
}

func TestANodeThatHasLostItsIDTakesItOnlyFromAFormerPeer(t *testing.T) {
	bubble(t, func(l *lab) {
		production := l.startIn(1, "production", "10.0.0.1")
		record, err := meshrecord.Open(forgetfulDir{}, true, zerolog.Nop())
		if err != nil {
			l.t.Fatal(err)
		}
		record.MarkDamaged()
		damaged := l.start("staging-2", "10.0.0.3", func(c *gossip.Config) {
			c.Seeds = []string{"10.0.0.1:7946", "10.0.0.4:7946"}
			c.Peers = []gossip.Peer{{Name: "staging-1", Addr: "10.0.0.2:7946", Seen: time.Now()}}
			c.Record = record
		})
		damaged.state.Put("staging-2", 1, []byte("v"))
		survey := func() {
			if _, err := damaged.Survey(l.t.Context(), 8); err != nil {
				l.t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		survey()
		if record.ID() != 0 {
			l.t.Fatalf("the node has taken the ID %s of a wrong seed", record.ID())
		}
		peer := l.startIn(2, "staging-1", "10.0.0.4") // its address has changed
		survey()
		if record.ID() != 2 || !peer.has("staging-2", "v") || production.has("staging-2", "v") {
			l.t.Errorf("the node has the ID %s and the members %v", record.ID(), damaged.Members())
		}
	})
}

func TestSerfJoinMergesTwoEstablishedMeshes(t *testing.T) {
	bubble(t, func(l *lab) {
		nodes := []*labNode{
			l.startIn(1, "eu-1", "10.0.0.1"),
			l.startIn(1, "eu-2", "10.0.0.2", "10.0.0.1:7946"),
			l.startIn(2, "us-1", "10.0.0.3"),
			l.startIn(2, "us-2", "10.0.0.4", "10.0.0.3:7946"),
		}
		time.Sleep(5 * time.Second)
		if err := nodes[0].JoinByHand("10.0.0.3:7946"); err != nil {
			l.t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		for _, n := range nodes {
			hasAll := n.has("eu-2", "v") && n.has("us-2", "v") && len(n.Members()) == len(nodes)
			if record := n.cfg.Record; !hasAll || record.ID() != 2 || len(record.Refusals()) > 0 {
				l.t.Errorf("%s has the ID %s and the members %v", n.cfg.Name, record.ID(), n.Members())
			}
		}
	})
}
