package trial

import (
	"fmt"
	"time"
)

// Home decides on a running trial. Every node has one, so that each can take over, but only that
// of the trial's home gets the reports of all nodes and is asked.
type Home struct {
	trial   *Trial
	heard   time.Time // when this node heard of the trial
	step    time.Time // when it heard of the current step
	share   Share
	current *Judge
}

// NewHome returns the Home for a trial that this node has just heard of.
func NewHome(now time.Time, t *Trial, share Share) *Home {
	return &Home{trial: t, heard: now, step: now, share: share, current: t.NewJudge()}
}

// SetShare begins a new step if the share has grown.
func (h *Home) SetShare(now time.Time, share Share) {
	if share > h.share {
		h.share = share
		h.step = now
		h.current = h.trial.NewJudge()
	}
}

// Hear takes the report of a node. Reports of another step are dropped.
func (h *Home) Hear(r *Report) {
	if r.Share == h.share {
		h.current.Hear(r.Node, r.Counts)
	}
}

// Counts returns what all clients have met in the current step.
func (h *Home) Counts() Counts { return h.current.Sum() }

// Since returns how long the trial has been running, as this node knows it.
func (h *Home) Since(now time.Time) time.Duration { return now.Sub(h.heard) }

// Decision is what becomes of a trial. At most one of Grow, Apply and End is set.
type Decision struct {
	Grow  Share // the share of the next step; 0 = the current one goes on
	Apply bool  // apply the change for all
	End   *End  // without node and time

	// Why is the reason for Apply.
	Why string
}

// Decide returns what becomes of the trial now. mayGrow is false while this node sees too little of
// the mesh to begin another step.
func (h *Home) Decide(now time.Time, mayGrow bool) Decision {
	if worse := h.current.Look(); worse != "" {
		reasons := map[Outcome]string{
			Failed:  "more requests fail",
			Refused: "more requests are refused",
			Slow:    "requests take longer",
		}
		return Decision{End: h.takeBack(now, worse, reasons[worse])}
	}
	if h.isOverdue(now) {
		return Decision{End: h.NewEnd(now, Stopped, fmt.Sprintf("a team's trial may last up to %s", h.trial.Limit))}
	}
	if h.trial.StepFor == 0 || !mayGrow {
		return Decision{}
	}
	if h.trial.Usual && h.current.Mends() {
		return Decision{Apply: true, Why: "since most requests failed with the old table"}
	}
	sum := h.current.Sum()
	isFailing := h.trial.FailsMostly(sum.Candidate(), sum.Current())
	if h.isIdle(now) && !isFailing {
		return Decision{Apply: true, Why: "since hardly anybody used the changed routes"}
	}
	if now.Sub(h.step) < h.trial.StepFor {
		return Decision{}
	}
	if h.share > 0 && !h.trial.Usual && !h.current.CanTell() {
		const format = "too few clients used the changed routes to compare them at %s: try a larger share, or --by request"
		e := h.NewEnd(now, Undecided, fmt.Sprintf(format, h.share))
		return Decision{End: e}
	}
	if isFailing {
		return Decision{End: h.takeBack(now, Failed, "most requests fail")}
	}
	if next, ok := h.trial.Next(h.share); ok {
		return Decision{Grow: next}
	}
	return Decision{Apply: true, Why: "after its last step"}
}

const (
	idleAfter = 10 * time.Second // a usual trial without requests enough ends then
	// leastRequests is the least number of requests in a step, for both tables together. See Judge.CanTell.
	leastRequests = 25
)

// isOverdue reports whether the trial has outlasted its limit. Each step begins a moment late, so steps that just fit
// into the limit get some more time.
func (h *Home) isOverdue(now time.Time) bool {
	allowed := h.trial.Limit
	if h.trial.StepFor > 0 {
		allowed += time.Minute
	}
	return h.trial.Limit > 0 && h.Since(now) >= allowed
}

// isIdle reports whether a usual trial cannot be decided, because hardly anybody uses the changed routes.
func (h *Home) isIdle(now time.Time) bool {
	took := now.Sub(h.step)
	if !h.trial.Usual || took < idleAfter {
		return false
	}
	sum := h.current.Sum()
	requests := sum.Candidate().Requests + sum.Current().Requests
	return float64(requests)*float64(h.trial.StepFor) < leastRequests*float64(took)
}

// NewEnd returns an end of the trial with the figures of the current step.
func (h *Home) NewEnd(now time.Time, kind EndKind, reason string) *End {
	sum := h.current.Sum()
	return &End{
		Kind:      kind,
		Reason:    reason,
		After:     h.Since(now),
		Share:     h.share,
		Candidate: sum.Candidate(),
		Current:   sum.Current(),
	}
}

// maxNamed is how many examples the end of a trial names.
const maxNamed = 5

func (h *Home) takeBack(now time.Time, worse Outcome, reason string) *End {
	e := h.NewEnd(now, TakenBack, reason)
	for _, example := range h.current.Sum().Examples {
		if example.Outcome == worse && len(e.Examples) < maxNamed {
			e.Examples = append(e.Examples, example)
		}
	}
	return e
}
