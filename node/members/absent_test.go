package members

import (
	"context"
	"testing"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/settings"
)

func TestARestartedNodeLeavesNoShareToForgottenPeers(t *testing.T) {
	peers := []gossip.Peer{{Name: "a", Seen: time.Now().Add(-6 * time.Minute)}}
	for forgetAfter, want := range map[time.Duration]int{0: 1, time.Hour: 1, 5 * time.Minute: 0} {
		absent := NewAbsentPeers(settings.Gossip{ForgetFailedAfter: forgetAfter})
		absent.Find(t.Context(), peers, func(context.Context, string) bool { return false })
		if got := len(absent.AddTo(nil)); got != want {
			t.Errorf("forget_failed_after is %v: %d absent peers count, want %d", forgetAfter, got, want)
		}
	}
}
