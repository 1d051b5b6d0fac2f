package roster_test

import (
	"testing"

	"github.com/meshgw/meshgw/node/members/roster"
)

func TestANodeWithANewIDDeletesItsFormerReport(t *testing.T) {
	former, now, peer := roster.New("id-a", 9), roster.New("id-b", 1), roster.New("id-c", 1)
	former.SetSelf(sample)
	n := sample
	n.StartedAt -= 1_000_000_000 // and its clock was set back
	n.Routes.Version = 8
	now.SetSelf(n)
	n.Name = "eu-2"
	peer.SetSelf(n)
	send(t, former, peer)
	send(t, peer, now)
	send(t, now, peer)
	for _, r := range []*roster.Roster{now, peer} {
		nodes := r.Nodes()
		if len(nodes) != 2 || nodes[0].ID != "id-b" || nodes[0].Routes.Version != 8 || nodes[1].ID != "id-c" {
			t.Errorf("got %+v, want the identities of now alone", nodes)
		}
	}
	if got, _ := peer.ByName("eu-1"); got.ID != "id-b" {
		t.Errorf("eu-1 is %s, want id-b", got.ID)
	}
}

func TestARenamedNodeDeletesFormerReportsUnderItsName(t *testing.T) {
	former, now := roster.New("id-a", 1), roster.New("id-b", 1)
	former.SetSelf(sample)
	n := sample
	n.Name = "other"
	now.SetSelf(n)
	send(t, former, now)
	now.SetSelf(sample)
	if nodes := now.Nodes(); len(nodes) != 1 || nodes[0].ID != "id-b" {
		t.Errorf("got %+v, want id-b alone", nodes)
	}
}
