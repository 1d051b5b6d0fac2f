package sim

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"
)

// verdicts count the responses that the rules have judged and excused, by the name of the promise.
type verdicts map[string]*verdictCount

type verdictCount struct {
	All        share          `json:"all"`
	AfterFault share          `json:"afterFault"` // the responses to requests that began after a scenario's first fault
	Excuses    map[string]int `json:"excuses"`
}

type share struct {
	Judged  int `json:"judged"`
	Excused int `json:"excused"`
}

func (s *share) add(other share) {
	s.Judged += other.Judged
	s.Excused += other.Excused
}

// percent returns the judged share, which is zero without responses.
func (s *share) percent() int { return 100 * s.Judged / max(1, s.Judged+s.Excused) }

func (v verdicts) of(promise string) *verdictCount {
	if v[promise] == nil {
		v[promise] = &verdictCount{Excuses: map[string]int{}}
	}
	return v[promise]
}

// when returns an excuse for traffic.judges if a condition holds.
func when(holds bool, excuse string) string {
	if holds {
		return excuse
	}
	return ""
}

// judges reports whether a promise covers a request that began at a time, which it does if all excuses are empty. Rules call
// it for right and wrong responses alike, so that the counts show how many responses could have failed the scenario.
func (tr *traffic) judges(promise string, began time.Time, excuses ...string) bool {
	excuse := cmp.Or(excuses...)
	isAfterFault := len(tr.model.outagesDuring(time.Time{}, began)) > 0
	tr.verdictsMu.Lock()
	defer tr.verdictsMu.Unlock()
	count := tr.verdicts.of(promise)
	one := share{Judged: 1}
	if excuse != "" {
		one = share{Excused: 1}
		count.Excuses[excuse]++
	}
	count.All.add(one)
	if isAfterFault {
		count.AfterFault.add(one)
	}
	return excuse == ""
}

// manySeeds is the number of scenarios from which the judged shares no longer depend much on the seeds.
const manySeeds = 40

// A summary adds up the verdicts of several scenarios. It is safe for concurrent use.
type summary struct {
	mu        sync.Mutex // guards the rest
	scenarios int
	total     verdicts
}

func (s *summary) add(v verdicts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scenarios++
	for promise, count := range v {
		total := s.total.of(promise)
		total.All.add(count.All)
		total.AfterFault.add(count.AfterFault)
		for excuse, n := range count.Excuses {
			total.Excuses[excuse] += n
		}
	}
}

// report prints the counts, and fails if many seeds have judged too few responses. All scenarios have ended.
func (s *summary) report(t *testing.T) {
	t.Helper()
	if len(s.total) == 0 {
		return
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0) // t.Log would need -v, which prints the nodes' logs too
	_, _ = fmt.Fprintln(table, "PROMISE\tJUDGED\tEXCUSED\tSHARE\tAFTER A FAULT\tEXCUSES")
	for _, promise := range slices.Sorted(maps.Keys(s.total)) {
		c := s.total[promise]
		_, _ = fmt.Fprintf(table, "%s\t%d\t%d\t%d%%\t%d%%\t%s\n", promise, c.All.Judged, c.All.Excused, c.All.percent(), c.AfterFault.percent(), c.listExcuses())
	}
	_ = table.Flush()
	if s.scenarios >= manySeeds {
		for _, shortfall := range s.total.shortfalls(selectedRules()) {
			t.Error(shortfall)
		}
	}
}

func (c *verdictCount) listExcuses() string {
	var all []string
	for _, excuse := range slices.Sorted(maps.Keys(c.Excuses)) {
		all = append(all, fmt.Sprintf("%s (%d)", excuse, c.Excuses[excuse]))
	}
	return strings.Join(all, ", ")
}

// shortfalls describes the rules' promises for which too few responses were judged after a fault.
func (v verdicts) shortfalls(rules []namedRule) (all []string) {
	for _, r := range rules {
		for promise, least := range r.leastJudged {
			if got := v.of(promise).AfterFault.percent(); got < least {
				all = append(all, fmt.Sprintf("%s: %d%% of the responses after a fault were judged, want at least %d%%", promise, got, least))
			}
		}
	}
	return all
}

func TestAPromiseThatIsRarelyOrNeverJudgedIsReported(t *testing.T) {
	rules := []namedRule{{leastJudged: floors{"often": 50, "rarely": 50, "never": 50}}}
	counts := verdicts{
		"often":  {AfterFault: share{Judged: 5, Excused: 5}},
		"rarely": {All: share{Judged: 100, Excused: 6}, AfterFault: share{Judged: 4, Excused: 6}},
	}
	got := counts.shortfalls(rules)
	slices.Sort(got)
	if len(got) != 2 || !strings.HasPrefix(got[0], "never: 0%") || !strings.HasPrefix(got[1], "rarely: 40%") {
		t.Errorf("got %q, want never and rarely", got)
	}
}
