package routes

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/routetable/replica"
)

const (
	runFile    = "taking.json"
	provenFile = tableFile + ".served"

	provenAfter       = time.Minute
	retryAfter        = time.Minute // a flood or another passing cause of two kills is often over by then
	probationInterval = time.Second // between two checks
)

// probation notes which table this node takes up, and keeps the last one that has served for a
// while. If the process dies of a new table, the next run serves the last one. It implements
// replica.Gate.
type probation struct {
	dir        *datadir.Dir
	isSetAside func(version string) bool // whether a node reports that; nil = there are no others

	mu     sync.Mutex // guards the fields below; taken after the lock of the store, never before
	record runRecord
	digest string // the digest of the table that record describes

	observed replica.Checkpoint // becomes the proven one when it has served for provenAfter
	since    time.Time          // when observed was first seen in service
	replaced int                // tables in a row that were replaced before that
	proven   replica.Checkpoint
}

// maxReplaced is how many tables in a row may be replaced before they are proven. The next one
// counts as proven although it is replaced, so that frequent edits do not leave an old table as
// the last one.
const maxReplaced = 10

// openProbation reads what the last run has noted, and how it ended.
func openProbation(dir *datadir.Dir, now time.Time) *probation {
	last, _ := datadir.ReadJSON[runRecord](dir, runFile) // without it, no table is set aside
	p := &probation{dir: dir, record: nextRun(last, dir.CatchCrash(), machine.BootID(os.DirFS("/")), now)}
	if a := p.record.Aside; a != nil {
		a.writes, _ = replica.ParseWrites(a.New)
		if len(a.writes) == 0 {
			p.record.Aside = nil
		}
	}
	dir.BeforeClose(p.stop)
	return p
}

// Waits implements replica.Gate.
func (p *probation) Waits(t replica.NewTable) bool {
	return p.aside().holds(t)
}

// IsSetAside implements replica.Gate.
func (p *probation) IsSetAside(newest crdt.Stamp) bool {
	if a := p.aside(); a != nil && a.writes[0].Stamp == newest {
		return true
	}
	return p.isSetAside != nil && p.isSetAside(newest.String())
}

// Warned implements replica.Gate. A node without an older table takes the new one all the same.
func (p *probation) Warned(t replica.NewTable) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.Served().Version() == 0 || p.record.Aside.holds(t) {
		return
	}
	if a := setAsideElsewhere(t); a.holds(t) {
		p.record.Aside = a
		p.save()
	}
}

// Taking implements replica.Gate.
func (p *probation) Taking(t replica.NewTable) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a := p.record.Aside; a != nil {
		if t.Replaces(a.writes) || (a.Elsewhere && t.Brings(a.writes)) {
			p.record.Aside = nil
		}
	}
	p.digest = t.Digest()
	if len(p.record.Proven) > 0 {
		p.record.New = t.WritesSince(p.record.Proven).String()
	}
	p.record.Phase = phaseTaking
	p.save()
}

// serving notes that the table with this digest is in service.
func (p *probation) serving(digest string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.digest == digest && p.record.Phase == phaseTaking {
		p.record.Phase = phaseServing
		p.save()
	}
}

// stop notes that the process ends in order.
func (p *probation) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.record.Stopped = true
	p.save()
}

// aside returns the table that this node has set aside, or nil. It may not have arrived yet.
func (p *probation) aside() *asideTable {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.record.Aside
}

// retry allows the table that was set aside.
func (p *probation) retry() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.record.Aside = nil
	p.save()
}

// beginSecondTry allows the table that was set aside if its second try is due, and reports whether it is.
func (p *probation) beginSecondTry(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.record.Aside
	if a == nil || !a.HasSecondTry || now.Sub(a.Since) < retryAfter {
		return false
	}
	p.record.Aside = nil
	p.record.IsSecondTry = true
	p.save()
	return true
}

// observe is called with the table in service. It returns the table that has now served for
// provenAfter, and whether there is one that was not saved yet.
func (p *probation) observe(now time.Time, inService replica.Checkpoint) (proven replica.Checkpoint, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.observed != inService && (p.observed == p.proven || p.replaced < maxReplaced) {
		if p.observed != p.proven {
			p.replaced++
		}
		p.observed = inService
		p.since = now
	}
	return p.observed, p.observed != p.proven && now.Sub(p.since) >= provenAfter
}

// setProven notes that a table was saved as the last one that has served for provenAfter.
func (p *probation) setProven(proven, inService replica.Checkpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.proven = proven
	p.record.Proven = proven.Changesets()
	p.replaced = 0
	p.record.New = inService.WritesSince(p.record.Proven).String()
	p.record.IsSecondTry = false
	if proven == inService {
		p.record.Deaths = 0
		p.record.Phase = phaseServed
	}
	p.save()
}

// save writes the record. The caller holds mu.
func (p *probation) save() {
	data, err := json.Marshal(p.record)
	if err != nil {
		panic(err) // numbers and strings can always be encoded
	}
	// The padding usually keeps the size constant, so that the file is written in place.
	p.dir.Note(runFile, fmt.Appendf(nil, "%-1023s\n", data))
}
