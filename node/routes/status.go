package routes

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"

	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// Store is the table that gossip writes to. It keeps the error of the last merge until a
// merge succeeds.
type Store struct {
	*replica.Store
	mergeError    atomic.Pointer[string] // nil if the last merge succeeded
	onErrorChange func()                 // called when mergeError changes
}

// Merge implements gossip.State.
func (s *Store) Merge(data []byte) error {
	err := s.Store.Merge(data)
	if err == nil {
		if s.mergeError.Swap(nil) != nil {
			s.onErrorChange()
		}
		return nil
	}
	why := "refused: " + err.Error()
	if wire, ok := errors.AsType[*replica.WireError](err); ok && wire.Reason == "format" {
		why = olderBinary + ": " + err.Error()
	}
	if before := s.mergeError.Swap(&why); before == nil || *before != why {
		s.onErrorChange()
	}
	return err
}

// unservedOf returns the objects of a table that the store holds back or that the data plane
// does not support.
func (r *Routes) unservedOf(table *routetable.Table) []replica.Unserved {
	all := slices.DeleteFunc(r.store.Unserved(), func(u replica.Unserved) bool {
		// Such a setting comes from a newer release, and does not change what clients get.
		return routetable.ParseID(u.Object).Kind == routetable.KindSetting
	})
	for _, rule := range table.CompiledRoutes() {
		if missing := r.cfg.Unsupported(rule); len(missing) > 0 {
			all = append(all, replica.Unserved{
				Object: "route/" + rule.Name,
				Stamp:  rule.Stamp,
				Reason: "not supported by this version: " + strings.Join(missing, ", "),
			})
		}
	}
	return all
}

// Report returns what this node tells the mesh about its route table.
func (r *Routes) Report() roster.Routes {
	active := r.active.Load()
	report := roster.Routes{
		Version:    active.table.Version(),
		Digest:     active.table.Digest(),
		AppliedAt:  active.since.UnixMilli(),
		Held:       len(active.unserved),
		HeldReason: unservedReason(active.unserved),
		File:       truncate(r.file.path),
	}
	if r.file.isAwaitingMesh() {
		report.Brings = 1
	}
	if mergeError := r.store.mergeError.Load(); mergeError != nil {
		report.Refused = truncate(*mergeError)
	}
	if aside := r.setAside(); aside != nil {
		report.Refused = truncate(aside.Text())
	}
	if aside := r.probation.aside(); aside != nil && !aside.Elsewhere {
		report.SetAside = aside.writes[0].Stamp.String()
	}
	return report
}

// unservedReason describes one object and the number of others. An object of a newer version
// comes first, because it shows that this binary is outdated.
func unservedReason(unserved []replica.Unserved) string {
	if len(unserved) == 0 {
		return ""
	}
	first := unserved[0]
	why := "held back"
	if i := slices.IndexFunc(unserved, func(u replica.Unserved) bool { return u.Foreign }); i >= 0 {
		first = unserved[i]
		why = olderBinary
	}
	text := why + ": "
	if first.Object != "" {
		text += first.Object + ": "
	}
	text = truncate(text + first.Reason)
	if more := len(unserved) - 1; more > 0 {
		text += fmt.Sprintf(" (and %d more)", more)
	}
	return text
}

// truncate limits a text in the report of a node.
func truncate(text string) string {
	const limit = 240 // in bytes; the report is sent with every change of the load
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}

// Pending returns the objects that this node has but cannot serve, with the reasons.
func (r *Routes) Pending() []api.Pending {
	all := []api.Pending{}
	if aside := r.setAside(); aside != nil {
		all = append(all, *aside)
	}
	for _, h := range r.active.Load().unserved {
		all = append(all, apiPending(h.Object, h.Reason))
	}
	missing := r.node.Missing()
	for _, rule := range r.Table().CompiledRoutes() {
		all = append(all, missing(rule)...)
	}
	for _, err := range r.file.problems() {
		code := cmp.Or(pendingCode(err), api.PendingFileInvalid)
		all = append(all, api.Pending{Kind: "file", Name: r.file.path, Reason: err.Error(), Code: code})
	}
	return all
}

// conflict identifies the edit of an object that lost.
type conflict struct {
	kind, name string
	loser      crdt.Stamp
}

// OpenConflicts counts the edits that lost against a concurrent one and were not replaced by
// a later edit.
func (r *Routes) OpenConflicts() (open int) {
	for _, c := range r.store.Conflicts() {
		if !c.Resolved {
			open++
		}
	}
	return open
}

// ConflictCount returns how many edits have lost since the start.
func (r *Routes) ConflictCount() uint64 { return r.conflictCount.Load() }

// countConflicts logs and counts new conflicts.
func (r *Routes) countConflicts() {
	now := map[conflict]bool{}
	for _, c := range r.store.Conflicts() {
		id := conflict{c.Kind, c.Name, c.Loser}
		now[id] = true
		if r.knownConflicts[id] {
			continue
		}
		r.conflictCount.Add(1)
		r.log.Warn().
			Str("object", c.Kind+"/"+c.Name).
			Stringer("winner", c.Winner).
			Stringer("loser", c.Loser).
			Str("reason", "two edits changed the same version of the object; the history keeps the one that lost").
			Msg("conflict")
	}
	r.knownConflicts = now
}

// olderBinary begins the problem of a node whose release does not know a part of the table. Other nodes recognize this
// text, so it must not change.
const olderBinary = "older binary"

// LacksSetting reports whether a node's problem with the route table is a setting that its release does not know.
func LacksSetting(problem string) bool { return strings.HasPrefix(problem, olderBinary+": setting/") }
