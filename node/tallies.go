package node

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/meshgw/meshgw/internal/sched/background"
	"github.com/meshgw/meshgw/internal/sched/loop"
	"github.com/meshgw/meshgw/roster"
)

// tallyPause is the time between two looks at the nodes while it is not known that all serve the same table.
const tallyPause = 100 * time.Millisecond

// tallies finds out which nodes serve which table: see roster.Tally.
type tallies struct {
	inbox chan []byte   // messages of other nodes
	moved chan struct{} // wakes run: this node may serve another table
}

// newTallies returns tallies that Run exchanges.
func newTallies() *tallies {
	return &tallies{inbox: make(chan []byte, 64), moved: make(chan struct{}, 1)}
}

// tableChanged notes that this node may serve another table.
func (t *tallies) tableChanged() { loop.Wake(t.moved) }

// receive takes the message of another node. If many are waiting, it is dropped: nodes ask again.
func (t *tallies) receive(message []byte) {
	select {
	case t.inbox <- message:
	default:
	}
}

// run exchanges the tallies of the node with this id until ctx ends.
func (t *tallies) run(ctx context.Context, id string, members *members, send func(node string, message []byte)) {
	var tally roster.Tally
	var of [2]uint64 // revisions of the nodes that the tally knows
	var updated time.Time
	for {
		pause := tallyPause
		if tally.IsSettled() {
			pause = time.Second // only to notice other nodes
		}
		var message []byte
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		case <-t.moved:
		case message = <-t.inbox:
		}
		now := time.Now()
		isDue := message == nil || now.Sub(updated) >= tallyPause // most messages change the roster, and the tally knows that
		if current := members.revisions(); current != of && isDue {
			of, updated = current, now
			tally.Update(now, id, servedByLive(members.all()))
		}
		if message != nil {
			changed, answer, sender := tally.Receive(now, message)
			if len(changed) > 0 {
				members.roster.SetServed(changed...)
			}
			if answer != nil {
				send(sender, answer)
			}
		}
		next, to := tally.Next(now, rand.IntN)
		for _, node := range to {
			background.Yield()
			send(node, next)
		}
	}
}

// servedByLive returns which tables the live nodes serve.
func servedByLive(all []memberInfo) []roster.Served {
	served := make([]roster.Served, 0, len(all))
	for _, info := range all {
		if info.alive() && info.report.ID != "" {
			served = append(served, servedBy(info.report))
		}
	}
	return served
}

// servedBy returns which table a node serves, according to its report.
func servedBy(n *roster.Node) roster.Served {
	return roster.Served{ID: n.ID, Name: n.Name, Incarnation: n.Incarnation, Table: roster.Table{Version: n.Routes.Version, Digest: n.Routes.Digest}}
}
