package members

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/members/roster"
)

func TestReportsOfFormerNodesAreFoundTheSecondTime(t *testing.T) {
	var former FormerNodes
	if gone := former.update(map[string]bool{"a": true}, []string{"a", "new", "old"}); gone != nil {
		t.Errorf("%v are gone at first sight", gone)
	}
	if gone := former.update(map[string]bool{"a": true, "new": true}, []string{"new", "a", "old", "old"}); !slices.Equal(gone, []string{"old"}) {
		t.Errorf("%v are gone, want old", gone)
	}
	if gone := former.update(map[string]bool{"a": true, "new": true}, []string{"a", "new"}); gone != nil || len(former) > 0 {
		t.Errorf("%v are gone, %v is kept", gone, former)
	}
}

func TestOnlyWhoWentIsForgotten(t *testing.T) {
	old, anew, other := roster.Report{ID: "old", Name: "eu-1"}, roster.Report{ID: "anew", Name: "eu-1"}, roster.Report{ID: "other", Name: "eu-2"}
	for name, tt := range map[string]struct {
		changes []gossip.Change // of eu-1
		first   []roster.Report // known at the first
		then    []roster.Report // known at the others
		want    []string        // forgotten at the last
	}{
		"a node that failed":              {[]gossip.Change{gossip.Failed, gossip.Reaped}, []roster.Report{old, other}, []roster.Report{old, other}, []string{"old"}},
		"one that left":                   {[]gossip.Change{gossip.Left, gossip.Reaped}, []roster.Report{old}, []roster.Report{old, other}, []string{"old"}},
		"one that is back without a disk": {[]gossip.Change{gossip.Failed, gossip.Reaped}, []roster.Report{old, other}, []roster.Report{anew, other}, []string{"old"}},
		"one that came back and went":     {[]gossip.Change{gossip.Failed, gossip.Joined, gossip.Failed, gossip.Reaped}, []roster.Report{old}, []roster.Report{anew}, []string{"anew"}},
		"one that went before this began": {[]gossip.Change{gossip.Reaped}, []roster.Report{old, other}, nil, []string{"old"}},
		"one that failed and is back":     {[]gossip.Change{gossip.Failed, gossip.Joined}, []roster.Report{old}, []roster.Report{old}, nil},
		"one whose tags changed":          {[]gossip.Change{gossip.Updated}, []roster.Report{old}, nil, nil},
	} {
		d, known := GoneMembers{}, tt.first
		var got []string
		for _, change := range tt.changes {
			got = d.Update("eu-1", change, known)
			known = tt.then
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: %v are forgotten, want %v", name, got, tt.want)
		}
		if tt.want != nil && len(d) > 0 {
			t.Errorf("%s: %v is kept", name, d)
		}
	}
}
