package ledger

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/quota/billing"
)

// LateAfter is the age from which a process's last heartbeat shows that counts may be missing.
const LateAfter = 10 * time.Second

// never is the arrival time of a heartbeat whose age is unknown. Subtracting it does not overflow.
const never = time.Duration(math.MinInt64 / 2)

// ProcessID identifies one run of a node. It is never zero.
type ProcessID uint64

// Process describes one run of a node.
type Process struct {
	ID          ProcessID
	Node        uint64 // the hash of the node's ID
	Incarnation uint32
	Name        string
	StartedAt   int64 // in milliseconds since 1970
}

// These values of Process.Node mark the processes that represent a node of an unsupported release. No node has these IDs.
const (
	uncountedNode = math.MaxUint64     // see NoteUncounted
	migratedNode  = math.MaxUint64 - 1 // see NoteMigrated
)

// IsUncounted reports whether the process represents a node of an unsupported release.
func (p Process) IsUncounted() bool { return p.Node == uncountedNode || p.Node == migratedNode }

// process is what the ledger knows of a process. A heartbeat travels behind all batches that its process has sealed
// before it. A replica with the heartbeat therefore has these batches too.
type process struct {
	Process

	// revision is odd if the process has ended. Any node may end a process, and a process that is still running
	// contradicts that with the next revision.
	revision uint64

	beat    uint64        // the number of the last heartbeat
	beatAt  int64         // the time of that heartbeat, in seconds since 1970 on the process's clock
	heardAt time.Duration // the time of that heartbeat on this process's monotonic clock, or never
}

func (p *process) hasEnded() bool { return p.revision%2 == 1 }

func (l *Ledger) hasExpired(p *process) bool { return p.beatAt < l.oldest.Start().Unix() }

// Identify says of which node this is a process. It must be called before Beat.
func (l *Ledger) Identify(node uint64, incarnation uint32, name string) {
	l.self.Node = node
	l.self.Incarnation = incarnation
	l.self.Name = name
}

// Beat declares that all counts of this process are sealed. The first call adds the process to the ledger. Beat also
// ends the earlier processes of this node, because what they have saved is in this replica.
func (l *Ledger) Beat(now Now) {
	own := l.processes[l.self.ID]
	if own == nil {
		own = &process{Process: l.self}
		l.processes[l.self.ID] = own
		l.changes++
	}
	if own.hasEnded() {
		own.revision++
		l.changes++
	}
	own.beat++
	own.beatAt = now.Wall.Unix()
	own.heardAt = now.Elapsed
	for id, p := range l.processes {
		if p.Node == l.self.Node && p.Incarnation < l.self.Incarnation {
			l.End(id)
		}
	}
}

// Stop ends this process, and passes its books on. No batch or heartbeat may follow.
func (l *Ledger) Stop(now Now) {
	l.handOver(now)
	l.End(l.self.ID)
}

// End declares that no further counts of a process are expected.
func (l *Ledger) End(id ProcessID) {
	if p := l.processes[id]; p != nil && !p.hasEnded() {
		p.revision++
		l.changes++
	}
}

// NoteUncounted records that a node may serve requests without writing batches. It adds a process that is always late, so
// the gap outlasts the node until End is called. All replicas give that process the same ID.
func (l *Ledger) NoteUncounted(now Now, name string) { l.expectOlder(now, uncountedNode, name) }

// NoteMigrated records that a node has written an opening balance without having any batches. That balance is right
// unless 0.9.0 has run beside the node, so the process is only expected if the ledger has ever awaited an opening.
func (l *Ledger) NoteMigrated(now Now, name string) { l.expectOlder(now, migratedNode, name) }

func (l *Ledger) expectOlder(now Now, node uint64, name string) {
	id := ProcessID(xxhash.Sum64String(name)<<2 | node&3)
	p := l.processes[id]
	switch {
	case p == nil:
		p = &process{Process: Process{ID: id, Node: node, Name: name}, heardAt: never}
		l.processes[id] = p
	case p.hasEnded():
		p.revision++
	default:
		return
	}
	p.beat++
	p.beatAt = now.Wall.Unix()
	l.changes++
}

// Processes returns all processes in any order, whether or not they have ended.
func (l *Ledger) Processes() (all []Process) {
	for _, p := range l.processes {
		all = append(all, p.Process)
	}
	return all
}

// Expected is another process that has not ended.
type Expected struct {
	Process

	Age    time.Duration // of its last heartbeat
	BeatAt time.Time     // the time of that heartbeat, on the process's clock
}

// IsLate reports whether this replica may lack counts of the process that are older than LateAfter.
func (e Expected) IsLate() bool { return e.Age > LateAfter }

// MayAffect reports whether the process may have counted in a month's periods after its last heartbeat.
func (e Expected) MayAffect(month billing.Month) bool { return e.BeatAt.Before((month + 1).Start()) }

// Expected returns the other processes that have not ended, by name.
func (l *Ledger) Expected(now Now) (all []Expected) {
	for id, p := range l.processes {
		if id != l.self.ID && !p.hasEnded() && (p.Node != migratedNode || l.era > 0) {
			beatAt := time.Unix(p.beatAt, 0).UTC()
			all = append(all, Expected{Process: p.Process, Age: now.Elapsed - p.heardAt, BeatAt: beatAt})
		}
	}
	slices.SortFunc(all, func(a, b Expected) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.BeatAt.Compare(b.BeatAt))
	})
	return all
}

func (l *Ledger) isRunning(now Now, id ProcessID) bool {
	if id == l.self.ID {
		return true
	}
	p := l.processes[id]
	return p != nil && !p.hasEnded() && now.Elapsed-p.heardAt <= LateAfter
}

// youngest returns the running process that has started last, or zero. It is probably the last to be replaced.
func (l *Ledger) youngest(now Now, includesSelf bool) ProcessID {
	var best Process
	for id, p := range l.processes {
		isCandidate := l.isRunning(now, id) && (includesSelf || id != l.self.ID)
		if isCandidate && cmp.Or(cmp.Compare(p.StartedAt, best.StartedAt), cmp.Compare(id, best.ID)) > 0 {
			best = p.Process
		}
	}
	return best.ID
}

func (l *Ledger) mergeProcess(theirs *process) {
	own := l.processes[theirs.ID]
	if own == nil {
		if !l.hasExpired(theirs) {
			l.processes[theirs.ID] = theirs
			l.changes++
		}
		return
	}
	if theirs.revision > own.revision {
		own.revision = theirs.revision
		l.changes++
	}
	if theirs.beat > own.beat {
		own.beat = theirs.beat
		own.beatAt = theirs.beatAt
		own.heardAt = theirs.heardAt
	}
}
