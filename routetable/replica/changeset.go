package replica

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/routetable"
)

// changeset is the result of one edit. It is immutable.
type changeset struct {
	stamp     crdt.Stamp
	dependsOn map[string]uint64 // the newest changesets that the author had, of those in its history
	author    string
	message   string
	at        time.Time // by the clock of the author; for display only
	rollback  string    // the version that was restored; empty if this is no rollback
	writes    []write
	floor     crdt.Stamp // tombstones up to it are dropped with this changeset; usually zero
	next      milestone  // the floor after that
	raw       []byte     // as encoded by the author, forwarded unchanged
	sum       [sha256.Size]byte
}

// write is an entry with the content that it replaced.
type write struct {
	*entry
	before []byte // nil if the object did not exist
}

// compare orders changesets by stamp.
func (c *changeset) compare(o *changeset) int {
	return cmp.Or(c.stamp.Compare(o.stamp), bytes.Compare(c.sum[:], o.sum[:]))
}

// Change is the change of one object.
type Change struct {
	Kind     string          `json:"kind"`
	Name     string          `json:"name"`
	Action   string          `json:"action"`           // added, changed, deleted
	Before   json.RawMessage `json:"before,omitempty"` // absent for added
	After    json.RawMessage `json:"after,omitempty"`  // absent for deleted
	Replaced crdt.Stamp      `json:"-"`                // the write that was replaced; zero if there was none
}

// Revision is one changeset of the history.
type Revision struct {
	Stamp    crdt.Stamp
	Author   string
	Team     string // the team for which the author acted; empty if none
	Message  string
	At       time.Time // by the clock of the author's node
	Rollback string    // the version that was restored; empty if this is no rollback
	Changes  []Change  // sorted by kind and name
}

func (c *changeset) revision() Revision { return c.revisionWith((*write).change) }

func (c *changeset) revisionWith(describe func(*write) Change) Revision {
	team, author := splitAuthor(c.author)
	r := Revision{
		Stamp:    c.stamp,
		Author:   author,
		Team:     team,
		Message:  c.message,
		At:       c.at,
		Rollback: c.rollback,
		Changes:  make([]Change, 0, len(c.writes)),
	}
	for i := range c.writes {
		r.Changes = append(r.Changes, describe(&c.writes[i]))
	}
	return r
}

func (w *write) change() Change {
	return change(w.ID, w.before, w.data, w.replaced)
}

// outline is like change, but leaves out Before and After.
func (w *write) outline() Change {
	return Change{Kind: w.Kind, Name: w.Name, Action: action(w.before, w.data), Replaced: w.replaced}
}

func change(k routetable.ID, before, after []byte, replaced crdt.Stamp) Change {
	return Change{
		Kind:     k.Kind,
		Name:     k.Name,
		Action:   action(before, after),
		Before:   routetable.PlainJSON(k.Kind, before),
		After:    routetable.PlainJSON(k.Kind, after),
		Replaced: replaced,
	}
}

func action(before, after []byte) string {
	switch {
	case after == nil:
		return "deleted"
	case before == nil:
		return "added"
	}
	return "changed"
}
