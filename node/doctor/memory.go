package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Past is a finding that a node remembers, by its clock.
type Past struct {
	Check string    `json:"check"`
	What  string    `json:"what"`
	Nodes []string  `json:"nodes"`
	Since time.Time `json:"since"` // when it was first found
	Last  time.Time `json:"last"`  // when it last happened
	Times int       `json:"times"` // how often it began

	ByShare bool `json:"by_share,omitempty"` // older releases also remembered single errors

	// These fields are copied from api.Finding.
	Subject  string  `json:"subject,omitempty"`
	Upstream string  `json:"upstream,omitempty"`
	Amount   float64 `json:"amount,omitempty"`
}

// LookEvery is how often a node has to call Remember.
const LookEvery = 10 * time.Second

const (
	rememberFor = 24 * time.Hour
	maxPast     = 50               // findings that one node remembers
	maxRecalled = 5                // past findings that one check shows
	apart       = time.Minute      // a finding that returns after this time counts as a new occurrence
	lasting     = 30 * time.Second // a finding that ends sooner is normal, for example while nodes restart
)

// Remember adds the findings of d, a diagnosis of one node by itself, to what the node remembers. It drops
// what is too old, was too short, or is too much.
func Remember(past []Past, d api.Diagnosis) []Past {
	past = slices.Clone(past)
	for _, c := range d.Checks {
		found := c.Findings
		if c.Name == api.CheckErrors {
			// The notes that explain the errors now may be gone by the time a user looks.
			found = slices.Concat(found, c.Notes)
		}
		for _, f := range found {
			if f.Code == api.FindingTrialErrors || f.Code == api.FindingFewErrors {
				continue // a trial ends by itself, and there are always a few errors
			}
			last := d.Time
			if !f.Last.IsZero() {
				last = f.Last
			}
			what := cmp.Or(f.Summary, f.What)
			i := slices.IndexFunc(past, func(p Past) bool { return p.cause() == causeOfFinding(c.Name, f) })
			if i < 0 {
				i = len(past)
				past = append(past, Past{Check: c.Name, What: what, Since: last, Last: last, Times: 1})
				if !f.Since.IsZero() {
					past[i].Since = f.Since
				}
			}
			p := &past[i]
			if last.Sub(p.Last) > apart {
				p.Times++
			}
			p.Nodes = f.Nodes
			p.ByShare = c.Name == api.CheckErrors
			p.Subject = f.Subject
			p.Upstream = f.Upstream
			if f.Amount >= p.Amount { // keep the worst description
				p.Amount = f.Amount
				p.What = what
			}
			p.Last = last
		}
	}
	past = slices.DeleteFunc(past, func(p Past) bool {
		age := d.Time.Sub(p.Last)
		isTooOld := age > rememberFor
		wasTooShort := age > apart && !p.counts()
		isInFuture := age < -apart // the clock was set back
		return isTooOld || wasTooShort || isInFuture
	})
	slices.SortFunc(past, func(a, b Past) int { return b.Last.Compare(a.Last) })
	return past[:min(len(past), maxPast)]
}

// counts reports whether p was more than a moment in which a mesh changes.
func (p Past) counts() bool {
	return p.Check == api.CheckErrors || p.Last.Sub(p.Since) >= lasting
}

func (p Past) cause() string { return cause(p.Check, cmp.Or(p.Subject, p.What)) }

// causeOfFinding is the cause that a finding has once it is remembered.
func causeOfFinding(check string, f api.Finding) string {
	return cause(check, cmp.Or(f.Subject, f.Summary, f.What))
}

// cause identifies a finding over time, by its subject without the numbers in it.
func cause(check, subject string) string {
	words := strings.Fields(subject)
	for i, word := range words {
		if isNumber(word) {
			words[i] = "N"
			if i+1 < len(words) {
				words[i+1] = strings.TrimSuffix(words[i+1], "s")
			}
		}
	}
	return check + ": " + strings.Join(words, " ")
}

// isNumber reports whether a word is a number or a duration, such as 17, 2.5 or 3m20s.
func isNumber(word string) bool {
	word = strings.Trim(word, "(,;:)")
	_, notNumber := strconv.ParseFloat(word, 64)
	_, notDuration := time.ParseDuration(word)
	return notNumber == nil || notDuration == nil
}

// recall adds what nodes remember to checks that do not find it now. Errors that a restart has removed from
// the counts are findings as long as if there had been no restart. The rest are notes.
func (r Survey) recall(checks []api.Check) {
	known := map[string]bool{}
	for _, c := range checks {
		for _, f := range slices.Concat(c.Findings, c.Notes) {
			if f.Code != api.FindingFewErrors { // a stray error says nothing about an earlier outage
				known[causeOfFinding(c.Name, f)] = true
			}
		}
	}
	upstreams := r.collectUpstreams()
	for i := range checks {
		c := &checks[i]
		shown := 0
		for _, p := range r.past(c.Name) {
			age := r.Now.Sub(p.Last)
			f := api.Finding{Code: "past", What: p.What, Nodes: p.Nodes, Since: p.Since, Last: p.Last, Next: showStatus}
			switch {
			case known[p.cause()] || !p.counts() || shown == maxRecalled:
				continue
			case c.Name == api.CheckErrors && age < Recent && upstreams.isGone(p.Upstream):
				continue // another finding explains it
			case p.ByShare && age < Recent && r.hasRestarted(p.Nodes, age):
				f.Code = api.FindingRequestsFailing
				f.Upstream = p.Upstream
				f.What += lastExample(r.Now, p.Last)
				f.Next = showErrors
				c.Findings = append(c.Findings, f)
				c.Summary = "requests failed in the last 5 minutes"
				continue
			case age < apart: // a node still finds it, in other words
				continue
			}
			again := ""
			if p.Times > 1 {
				again = fmt.Sprintf(", %d times", p.Times)
			}
			f.What = "until " + FormatDuration(age) + " ago" + again + ": " + f.What
			c.Notes = append(c.Notes, f)
			shown++
		}
	}
}

// hasRestarted reports whether any of the nodes has started less than a duration ago.
func (r Survey) hasRestarted(nodes []string, within time.Duration) bool {
	return slices.ContainsFunc(r.Answers, func(a NodeReport) bool {
		return slices.Contains(nodes, a.Node) && a.Clock.Sub(a.Started) < within
	})
}

// past merges what all nodes remember of a check, the latest first.
func (r Survey) past(check string) (all []Past) {
	for _, a := range r.Answers {
		for _, p := range a.Past {
			if p.Check != check {
				continue
			}
			ahead := a.Clock.Sub(r.Now)
			p.Since = p.Since.Add(-ahead)
			p.Last = p.Last.Add(-ahead)
			i := slices.IndexFunc(all, func(other Past) bool { return other.cause() == p.cause() })
			if i < 0 {
				all = append(all, p)
				continue
			}
			same := &all[i]
			same.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(same.Nodes, p.Nodes))))
			if p.Since.Before(same.Since) {
				same.Since = p.Since
			}
			if p.Last.After(same.Last) {
				same.Last = p.Last
			}
			same.ByShare = same.ByShare || p.ByShare
			same.Times = max(same.Times, p.Times)
			if p.Amount > same.Amount {
				same.Amount = p.Amount
				same.What = p.What
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Past) int {
		return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.What, b.What))
	})
	return all
}
