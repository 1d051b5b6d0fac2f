package members

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/members/roster"
)

// tallyPause is the time between two looks at the nodes while it is not known that all serve the same table.
const tallyPause = 100 * time.Millisecond

// Tallies finds out which nodes serve which table: see roster.Tally.
type Tallies struct {
	inbox chan []byte   // messages of other nodes
	moved chan struct{} // wakes Run: this node may serve another table
}

// NewTallies returns tallies that Run exchanges.
func NewTallies() *Tallies {
	return &Tallies{inbox: make(chan []byte, 64), moved: make(chan struct{}, 1)}
}

// TableChanged notes that this node may serve another table.
func (t *Tallies) TableChanged() { loop.Wake(t.moved) }

// Receive takes the message of another node. If many are waiting, it is dropped: nodes ask again.
func (t *Tallies) Receive(message []byte) {
	select {
	case t.inbox <- message:
	default:
	}
}

// Run exchanges the tallies of the node with this id until ctx ends.
func (t *Tallies) Run(ctx context.Context, id string, members *List, send func(node string, message []byte)) {
	var tally roster.Tally
	var of [2]uint64 // revisions of the nodes that the tally knows
	var updated time.Time
	for {
		pause := tallyPause
		if tally.IsSettled() {
			// A settled tally only needs to notice other nodes.
			pause = time.Second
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
		// Most messages change the roster, and the tally already knows their content.
		isDue := message == nil || now.Sub(updated) >= tallyPause
		if current := members.Revisions(); current != of && isDue {
			of = current
			updated = now
			tally.Update(now, id, servedByLive(members.All()))
		}
		if message != nil {
			changed, answer, sender := tally.Receive(now, message)
			if len(changed) > 0 {
				members.Roster.SetServed(changed...)
			}
			if answer != nil {
				send(sender, answer)
			}
		}
		next, to := tally.Next(now, rand.IntN)
		for _, node := range to {
			send(node, next)
		}
	}
}

// servedByLive returns which tables the live nodes serve.
func servedByLive(all []Info) []roster.Served {
	served := make([]roster.Served, 0, len(all))
	for _, info := range all {
		if info.Alive() && info.Report.ID != "" {
			served = append(served, ServedBy(info.Report))
		}
	}
	return served
}

// ServedBy returns which table a node serves, according to its report.
func ServedBy(n *roster.Report) roster.Served {
	return roster.Served{
		ID:          n.ID,
		Name:        n.Name,
		Incarnation: n.Incarnation,
		Table:       roster.Table{Version: n.Routes.Version, Digest: n.Routes.Digest},
	}
}
