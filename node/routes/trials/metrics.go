package trials

import "github.com/meshgw/meshgw/routetable/trial"

// countPast keeps the counts of a step that has ended. The caller holds t.mu.
func (t *Trials) countPast(c *trial.Counter) {
	for kind, n := range requestsOf(c) {
		t.total[kind] += n
	}
}

// requestsOf returns the requests of a step by table and outcome.
func requestsOf(c *trial.Counter) map[requestKind]uint64 {
	counts := c.Counts()
	all := map[requestKind]uint64{}
	for name, f := range map[string]trial.Figures{"candidate": counts.Candidate(), "current": counts.Current()} {
		all[requestKind{name, "failed"}] = f.Failed
		all[requestKind{name, "refused"}] = f.Refused
		all[requestKind{name, "ok"}] = f.Requests - f.Failed - f.Refused
	}
	return all
}

// Stats are the figures of this node for metrics.
type Stats struct {
	Share    float64              // the share of the clients that get the candidate, 0..1
	Ends     map[string]int       // trials that ended since the start, by the kind of the end
	Requests map[[2]string]uint64 // compared requests by table and outcome
}

// Stats returns the figures for metrics.
func (t *Trials) Stats() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := Stats{Ends: map[string]int{}, Requests: map[[2]string]uint64{}}
	for _, kind := range trial.EndKinds() {
		s.Ends[string(kind)] = t.ends[kind]
	}
	add := func(all map[requestKind]uint64) {
		for kind, n := range all {
			s.Requests[[2]string{kind.Table, kind.Outcome}] += n
		}
	}
	add(requestsOf(new(trial.Counter))) // so that every series exists
	add(t.total)
	if r := t.running; r != nil {
		add(requestsOf(r.counter))
		if r.candidate != nil {
			s.Share = r.Share.Percent() / 100
		}
	}
	return s
}
