package prose_test

import (
	"testing"

	"github.com/meshgw/meshgw/internal/text/prose"
)

func TestOnlyOneIsSingular(t *testing.T) {
	for n, want := range []string{"0 nodes", "1 node", "2 nodes"} {
		if got := prose.Count(n, "node"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAListCountsTheNamesBeyondItsLimit(t *testing.T) {
	names := []string{"a", "b", "c", "d"}
	for n, want := range []string{"", "a", "a, b", "a, b and 1 more", "a, b and 2 more"} {
		if got := prose.List(names[:n], 2); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
