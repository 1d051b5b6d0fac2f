package message_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

func TestNamesThatDifferInPunctuationShareAVariable(t *testing.T) {
	for _, c := range []struct {
		name, lower     string
		shares, readsAs bool
	}{
		{"X-User1", "x-user1", true, true},
		{"X.User", "x-user", true, true},
		{"X+User", "x-user", true, true},
		{"X~User", "x_user", true, true},
		{"X-User", "x_user", true, false},
		{"X_User", "x-user", true, false},
		{"X1User", "x-user", false, false},
		{"X.Used", "x-user", false, false},
		{"X.Users", "x-user", false, false},
	} {
		shares := message.SharesVariable([]byte(c.name), c.lower)
		readsAs := message.ReadsAs([]byte(c.name), c.lower)
		if shares != c.shares || readsAs != c.readsAs {
			t.Errorf("%s and %s: got %t and %t, want %t and %t", c.name, c.lower, shares, readsAs, c.shares, c.readsAs)
		}
	}
}
