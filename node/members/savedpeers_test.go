package members

import (
	"testing"
	"time"

	"github.com/meshgw/meshgw/gossip"
)

// A node would otherwise count the peer as absent after a restart.
func TestTheDepartureOfAPeerIsSaved(t *testing.T) {
	alive := gossip.Peer{Name: "a", Seen: time.Now()}
	left := alive
	left.Left = time.Now()
	if samePeers([]gossip.Peer{alive}, []gossip.Peer{left}) {
		t.Error("a departure does not count as a change of the saved peers")
	}
}
