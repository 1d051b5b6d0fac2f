package gossip

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/gossip/wire"
)

type costlyMapState struct{ mapState }

func (costlyMapState) IsCostlyToRepair() bool { return true }

func TestALargeStateIsRepairedOnlyIfAMismatchLasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, list := localForTest(t, "a", "10.0.0.1:7946", Config{Network: pipes{}})
		state := costlyMapState{newMapState()}
		rep := newReplicator(local, list, nil)
		rep.replicas["s"] = newReplica("s", state, list)
		r := rep.replicas["s"]
		repairs := func(hashes ...wire.StateHash) bool {
			time.Sleep(2 * time.Second)
			rep.compareHashes(wire.Message{Sender: "10.0.0.2:7946", Hashes: hashes})
			select {
			case <-r.outOfSync:
				return true
			default:
				return false
			}
		}
		members := wire.StateHash{State: memberListName}
		other := wire.StateHash{State: "s", Sum: 1}

		if !repairs(members, other) {
			t.Error("a node that has just started waits with the repair")
		}
		if repairs(members, r.hash()) || repairs(members, other) || repairs(members, r.hash()) || repairs(members, other) {
			t.Error("a change that is on its way causes a repair")
		}
		if !repairs(members, other) {
			t.Error("a lost change is not repaired at the second comparison")
		}
		if !repairs(other) {
			t.Error("an announced change is not fetched at once")
		}
		for i := range 6 {
			state.Put(fmt.Sprint(i), 0, []byte("v"))
			if got, want := repairs(members, other), i == 5; got != want {
				t.Errorf("after %d s of changes, a repair begins: %v, want %v", 2*i, got, want)
			}
		}
	})
}
