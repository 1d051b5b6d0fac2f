package node

import (
	"context"
	"testing"
	"time"

	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/config"
)

func TestARestartedNodeLeavesNoShareToForgottenPeers(t *testing.T) {
	peers := []gossip.Peer{{Name: "a", Seen: time.Now().Add(-6 * time.Minute)}}
	for forgetAfter, want := range map[time.Duration]int{0: 1, time.Hour: 1, 5 * time.Minute: 0} {
		absent := newAbsentPeers(config.Gossip{ForgetFailedAfter: forgetAfter})
		absent.find(t.Context(), peers, func(context.Context, string) bool { return false })
		if got := len(absent.addTo(nil)); got != want {
			t.Errorf("forget_failed_after is %v: %d absent peers count, want %d", forgetAfter, got, want)
		}
	}
}

// A node would otherwise count the peer as absent after a restart.
func TestTheDepartureOfAPeerIsSaved(t *testing.T) {
	alive := gossip.Peer{Name: "a", Seen: time.Now()}
	left := alive
	left.Left = time.Now()
	if samePeers([]gossip.Peer{alive}, []gossip.Peer{left}) {
		t.Error("a departure does not count as a change of the saved peers")
	}
}
