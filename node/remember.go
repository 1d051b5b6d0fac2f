package node

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/doctor"
	"github.com/meshgw/meshgw/internal/sched/loop"
	"github.com/meshgw/meshgw/internal/text/redact"
	"github.com/meshgw/meshgw/node/datadir"
)

// findingsFile has what was wrong on the last day.
const findingsFile = "findings.json"

// findingsSaved is how often findings that go on are saved. New ones are at once.
const findingsSaved = time.Minute

// memory has the past findings of this node. Only rememberFindings writes it.
type memory struct {
	past  atomic.Pointer[[]doctor.Past]
	saved []doctor.Past
	at    time.Time // when they were saved
}

// rememberFindings diagnoses this node until ctx ends, and keeps what it finds over restarts.
func (n *Node) rememberFindings(ctx context.Context) {
	m := &n.memory
	m.saved, _ = datadir.ReadJSON[[]doctor.Past](n.self.dir, findingsFile) // without it, the memory begins anew
	for i := range m.saved {
		m.saved[i].What = redact.Problems(m.saved[i].What) // version 0.3.0 saved the faulty lines of route files
	}
	m.past.Store(&m.saved)
	loop.Every(ctx, doctor.LookEvery, func(time.Time) { n.remember(n.diagnoseSelf()) })
	last := n.diagnoseSelf()
	last.Checks = slices.DeleteFunc(last.Checks, func(c api.Check) bool { return c.Name != api.CheckErrors }) // the rest is of a node that has left
	m.at = time.Time{}
	n.remember(last)
}

// diagnoseSelf diagnoses this node by what it knows without asking others. Its traffic is left out: what is unusual once
// is not wrong later.
func (n *Node) diagnoseSelf() api.Diagnosis {
	now := n.self.env.now().UTC()
	facts := n.factsWith(nil)
	facts.Past = nil
	return doctor.Diagnose(doctor.Survey{Node: n.self.cfg.Node.Name, Now: now, Answers: []doctor.NodeReport{{Facts: facts, Asked: now, Answered: now}}})
}

// remember adds the findings of d to the memory, and saves it if it has to be.
func (n *Node) remember(d api.Diagnosis) {
	m := &n.memory
	past := doctor.Remember(*m.past.Load(), d)
	m.past.Store(&past)
	same := slices.EqualFunc(past, m.saved, func(a, b doctor.Past) bool { return a.What == b.What && a.Last.Equal(b.Last) })
	if same || (len(past) == len(m.saved) && time.Since(m.at) < findingsSaved) {
		return
	}
	m.at = time.Now()
	if n.self.dir.WriteJSON(findingsFile, past) == nil { // else that is a finding, too
		m.saved = past
	}
}
