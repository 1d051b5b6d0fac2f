package status

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/doctor"
)

// findingsFile has what was wrong on the last day.
const findingsFile = "findings.json"

// findingsSaved is how often findings that go on are saved. New ones are at once.
const findingsSaved = time.Minute

// findingHistory has the past findings of this node. Only run writes it.
type findingHistory struct {
	past  atomic.Pointer[[]doctor.Past]
	saved []doctor.Past
	// at is the time of the last attempt to save the findings.
	at time.Time
}

// run diagnoses this node until ctx ends, and keeps what it finds over restarts.
func (h *findingHistory) run(ctx context.Context, dir *datadir.Dir, diagnose func() api.Diagnosis) {
	h.saved, _ = datadir.ReadJSON[[]doctor.Past](dir, findingsFile) // without it, the history starts empty
	h.past.Store(&h.saved)
	loop.Every(ctx, doctor.LookEvery, func(time.Time) { h.add(dir, diagnose()) })
	last := diagnose()
	// The other checks would describe a node that has left the mesh.
	last.Checks = slices.DeleteFunc(last.Checks, func(c api.Check) bool { return c.Name != api.CheckErrors })
	h.at = time.Time{}
	h.add(dir, last)
}

// add records the findings of d, and saves the history if that is due.
func (h *findingHistory) add(dir *datadir.Dir, d api.Diagnosis) {
	past := doctor.Remember(*h.past.Load(), d)
	h.past.Store(&past)
	same := slices.EqualFunc(past, h.saved, func(a, b doctor.Past) bool {
		return a.What == b.What && a.Last.Equal(b.Last)
	})
	if same || (len(past) == len(h.saved) && time.Since(h.at) < findingsSaved) {
		return
	}
	h.at = time.Now()
	// A failed write needs no log line, because the doctor reports it as a finding.
	if dir.WriteJSON(findingsFile, past) == nil {
		h.saved = past
	}
}

// Run keeps the history of this node's findings until ctx ends.
func (rep *Reporter) Run(ctx context.Context) { rep.findings.run(ctx, rep.Self.Dir, rep.diagnoseSelf) }
