package demo

import (
	"strings"
	"testing"
)

func TestTheLoadBalancerChooses(t *testing.T) {
	for _, c := range []struct {
		down, tried string // names
		want        string // of the next requests
	}{
		{"", "", "abcabc"},
		{"b", "", "acacac"},
		{"b", "a", "cccccc"},
		{"abc", "", "abcabc"}, // none is ready, so any will do
		{"abc", "a", "bcbcbc"},
		{"", "abc", "------"},
	} {
		var nodes, tried []*target
		for _, name := range []string{"a", "b", "c"} {
			n := &target{name: name}
			n.down.Store(strings.Contains(c.down, name))
			nodes = append(nodes, n)
			if strings.Contains(c.tried, name) {
				tried = append(tried, n)
			}
		}
		got := ""
		for turn := range 6 {
			if n := choose(nodes, turn, tried); n != nil {
				got += n.name
			} else {
				got += "-"
			}
		}
		if got != c.want {
			t.Errorf("%q down, %q tried: got %s, want %s", c.down, c.tried, got, c.want)
		}
	}
}
