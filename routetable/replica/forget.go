package replica

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// A tombstone is kept for a month, and as long as the history has its changeset. After that the
// floor stands for it: what was written up to the floor, and applied here, but is not here, was
// deleted. Nodes of earlier releases reject all that was written up to the floor, so that it must not
// rise while a part of the mesh is cut off.

// keepTombstones is how long they are kept at least, by the clocks of the nodes that make edits.
const keepTombstones = 30 * 24 * time.Hour

// A milestone is the changeset up to which tombstones are dropped next.
type milestone struct {
	stamp crdt.Stamp
	at    time.Time // when it was made
}

// setMilestone has c raise the floor if the last milestone is old enough. The milestone is in the
// changesets themselves, so that it survives restarts, and nodes of earlier releases pass it on.
func (s *state) setMilestone(c *changeset) {
	if c.at.IsZero() || len(s.history) == 0 || len(s.history[0].dependsOn) == 0 {
		return // the history has all there ever was
	}
	var last milestone
	for _, before := range slices.Backward(s.history) {
		last = before.next
		if !last.at.IsZero() {
			break
		}
	}
	age := c.at.Sub(last.at)
	switch {
	case last.at.IsZero() || age < 0: // there was none, or a clock was wrong
		c.next = milestone{c.stamp, c.at}
	case age >= keepTombstones && last.stamp.Less(s.history[0].stamp):
		c.floor = last.stamp
		c.next = milestone{c.stamp, c.at}
	default:
		c.next = last
	}
}

// raise raises the floor. The tombstones go with the next trim.
func (s *state) raise(floor crdt.Stamp) (changed bool) {
	if !s.floor.Less(floor) {
		return false
	}
	s.floor = floor
	return true
}

// forgot reports whether an object that s does not have was deleted here, so long ago that its
// tombstone was dropped. stamp is that of a write of the object.
func (s *state) forgot(stamp crdt.Stamp) bool {
	return stamp.Compare(s.floor) <= 0 && (s.includes(stamp) || s.maybeTrimmed(stamp.Version))
}
