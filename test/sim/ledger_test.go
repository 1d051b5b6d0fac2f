package sim

import (
	"fmt"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// changeset is what one edit wrote, as reported by a node.
type changeset struct {
	stamp   crdt.Stamp
	message string          // identifies the edit
	routes  map[string]bool // by name: true = written, false = deleted
}

func changesetOf(id, message string, changes []api.Change) (*changeset, error) {
	stamp, err := crdt.ParseStamp(id)
	if err != nil {
		return nil, fmt.Errorf("id of %s: %w", message, err)
	}
	c := &changeset{stamp: stamp, message: message, routes: map[string]bool{}}
	for _, change := range changes {
		if change.Kind == "route" {
			c.routes[change.Name] = change.Op != api.OpDelete
		}
	}
	return c, nil
}

// ledger records all edits and their results as a client sees them.
type ledger struct {
	mu       sync.Mutex // guards the rest
	limit    int        // maximum number of edits, so that all stay in the nodes' history
	edits    int
	known    map[crdt.Stamp][]*changeset // several if a node lost its disk and used a stamp again
	acked    map[string]*changeset       // by message
	rejected map[string]error            // by message
	excused  map[string]bool             // acknowledged, but every disk that had it was destroyed
}

func newLedger() *ledger {
	return &ledger{
		limit: 45, known: map[crdt.Stamp][]*changeset{}, acked: map[string]*changeset{},
		rejected: map[string]error{}, excused: map[string]bool{},
	}
}

// next returns the name of a new edit; false if there have been enough.
func (l *ledger) next() (message string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.edits++
	return fmt.Sprintf("edit %d", l.edits), l.edits <= l.limit
}

func (l *ledger) record(c *changeset) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.ContainsFunc(l.known[c.stamp], func(k *changeset) bool { return k.message == c.message }) {
		l.known[c.stamp] = append(l.known[c.stamp], c)
	}
}

func (l *ledger) acknowledge(c *changeset) {
	l.record(c)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[c.message] = c
}

func (l *ledger) reject(message string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rejected[message] = err
}

// check returns an error if table does not consist of whole known changesets, or lacks one
// of must.
func (l *ledger) check(table *routetable.Table, must []*changeset) error {
	have := map[string]crdt.Stamp{}
	for _, r := range table.CompiledRoutes() {
		have[r.Name] = r.Stamp
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, stamp := range have {
		versions := l.known[stamp]
		if len(versions) == 0 {
			return fmt.Errorf("route %s has the stamp %s, which no edit has", name, stamp)
		}
		var err error
		if !slices.ContainsFunc(versions, func(c *changeset) bool { err = l.whole(have, c); return err == nil }) {
			return err
		}
	}
	for _, c := range must {
		if err := l.whole(have, c); err != nil {
			return fmt.Errorf("acknowledged here: %w", err)
		}
	}
	return nil
}

// whole returns an error if a route of c is neither in the table nor overwritten by a
// newer changeset.
func (l *ledger) whole(have map[string]crdt.Stamp, c *changeset) error {
	for name, written := range c.routes {
		stamp, there := have[name]
		switch {
		case there && stamp.Less(c.stamp):
			return fmt.Errorf("%s (%s) changed route %s, which is still of %s", c.message, c.stamp, name, stamp)
		case there && !written && stamp == c.stamp && len(l.known[stamp]) == 1:
			return fmt.Errorf("%s (%s) deleted route %s, which is there", c.message, c.stamp, name)
		case !there && written && !l.deletedAfter(name, c.stamp):
			return fmt.Errorf("%s (%s) wrote route %s, which is missing though no later edit deleted it", c.message, c.stamp, name)
		}
	}
	return nil
}

func (l *ledger) deletedAfter(name string, after crdt.Stamp) bool {
	for stamp, versions := range l.known {
		if stamp.Less(after) {
			continue
		}
		for _, c := range versions {
			if written, touched := c.routes[name]; touched && !written {
				return true
			}
		}
	}
	return false
}
