package status

import (
	"maps"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/roster"
)

// memberList is a mesh as Serf reports it.
type memberList []gossip.Member

func (l memberList) Members() []gossip.Member { return l }

func (l memberList) Revision() uint64 { return 0 }

// Peers returns those that left a moment ago, with the live ones.
func (l memberList) Peers() (all []gossip.Peer) {
	for _, m := range l {
		if !strings.HasPrefix(m.Name, "gone") {
			all = append(all, gossip.Peer{Name: m.Name})
		}
	}
	return all
}

// testMembers returns the members as node b sees them. Those with a report have sent it.
func testMembers(t *testing.T, reports map[string]roster.Report, list ...gossip.Member) *members.List {
	t.Helper()
	m := members.New(members.Config{Mesh: memberList(list), Self: datadir.Identity{ID: "id-b", Incarnation: 1}})
	for name, report := range maps.All(reports) {
		report.Name = name
		if name == "b" {
			m.Roster.SetSelf(report)
			continue
		}
		other := roster.New("id-"+name, 1)
		other.SetSelf(report)
		data, err := other.Delta(nil)
		if err == nil {
			err = m.Roster.Merge(data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func member(name, status string) gossip.Member {
	return gossip.Member{Name: name, Status: status, Node: true, Self: name == "b"}
}
