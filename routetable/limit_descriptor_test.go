package routetable_test

import (
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable"
)

func TestSharedEntriesAreHiddenLikeTheEntriesThatTheyName(t *testing.T) {
	d := &routetable.Descriptor{Domain: "d", Entries: []string{"key=secret*"}, Shared: []string{"key=secret*"}}
	routetable.Hide(&routetable.Limit{Name: "l", Descriptor: d}, func(string) string { return "1" })
	if want := []string{"key=(hidden:1)"}; !slices.Equal(d.Entries, want) || !slices.Equal(d.Shared, want) {
		t.Errorf("got %+v, want %q in both lists", d, want)
	}
}
