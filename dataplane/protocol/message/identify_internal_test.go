package message

import (
	"strings"
	"testing"
)

func TestTheLongestKnownNameIsFoundInAnyCase(t *testing.T) {
	for name, want := range map[string]ID{"PROXY-AUTHORIZATION": HopByHop, "uSER-aGENT": Other, "X-Forwarded-PROTO": XForwardedProto} {
		if got := Identify([]byte(name)); got != want || len(name) > longestKnown {
			t.Errorf("%s: %d, want %d", name, got, want)
		}
		if id, found := identifyUsual([]byte(strings.ToLower(name))); id != want || !found {
			t.Errorf("%s is not known in lower case", name)
		}
	}
}
