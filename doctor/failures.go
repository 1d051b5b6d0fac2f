package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
)

// Parts of the text of a finding about errors, by which Remember knows it.
const (
	lastOne      = "; the last one "
	upstreamText = ", upstream "
	trialText    = ", with the table on trial"
)

// failures reports recent errors, merged over all nodes. Those that another finding explains are
// notes: of an upstream without an endpoint in service, and of overloaded nodes. So are those of a
// table on trial, which is taken back if it does worse.
func (r Survey) failures() api.Check {
	c := api.Check{Name: api.CheckErrors}
	type alike struct {
		route, upstream, err string
		onTrial, tcp         bool
	}
	sums, nodes := map[alike]Failure{}, map[alike][]string{}
	totals := map[string]int{} // by unit
	for _, a := range r.Answers {
		for _, f := range a.Errors {
			f.Last = r.Now.Add(-max(0, a.Clock.Sub(f.Last))) // converted to the clock of r.Node
			key := alike{f.Route, f.Upstream, f.Error, f.OnTrial, f.TCP}
			sum := sums[key]
			if sum.Count == 0 || f.Last.After(sum.Last) {
				sum.Last, sum.RequestID = f.Last, f.RequestID
			}
			sum.Route, sum.Upstream, sum.Error = f.Route, f.Upstream, f.Error
			sum.Count += f.Count
			totals[unit(f.TCP)] += f.Count
			sums[key], nodes[key] = sum, append(nodes[key], a.Node)
		}
	}
	keys := slices.SortedFunc(maps.Keys(sums), func(a, b alike) int {
		return cmp.Or(cmp.Compare(sums[b].Count, sums[a].Count), cmp.Compare(a.route, b.route), cmp.Compare(a.err, b.err), cmp.Compare(a.upstream, b.upstream))
	})
	upstreams := r.collectUpstreams()
	for _, key := range keys {
		f := sums[key]
		what := fmt.Sprintf("%s failed with %s", plural(f.Count, unit(key.tcp)), f.Error)
		if f.Route != "" {
			what += " on route " + f.Route
		}
		if f.Upstream != "" {
			what += upstreamText + f.Upstream
		}
		if key.onTrial {
			what += trialText
		}
		what += lastOne + since(r.Now, f.Last) + " ago"
		found := api.Finding{What: what, Nodes: nodes[key], Last: f.Last, RequestID: f.RequestID, Next: trace(f.RequestID)}
		if f.Error == "redirect_loop" {
			found.What += ". If a proxy terminates TLS in front of the node, add it to --trusted-proxies"
			found.Next += " # shows the address of the proxy"
		}
		if key.onTrial || upstreams.isGone(f.Upstream) || (f.Error == "overloaded" && r.areShedding(nodes[key])) {
			c.Notes = append(c.Notes, found)
		} else {
			c.Findings = append(c.Findings, found)
		}
	}
	c.Summary = "no request failed " + r.errorPeriod()
	var failed []string
	for _, name := range slices.Sorted(maps.Keys(totals)) {
		failed = append(failed, plural(totals[name], name))
	}
	if len(failed) > 0 {
		c.Summary = strings.Join(failed, " and ") + " failed in the last 5 minutes"
	}
	return c
}

// unit returns the word for what a route or an upstream serves.
func unit(isTCP bool) string {
	if isTCP {
		return "connection"
	}
	return "request"
}

func (r Survey) areShedding(nodes []string) bool {
	return !slices.ContainsFunc(r.Answers, func(a NodeReport) bool { return !a.Shedding && slices.Contains(nodes, a.Node) })
}

// errorPeriod describes the period that the reports cover. It is shorter than Recent after a
// restart, since nodes keep errors in memory.
func (r Survey) errorPeriod() string {
	age, last := Recent, ""
	for _, a := range r.Answers {
		if up := max(0, a.Clock.Sub(a.Started)); !a.Started.IsZero() && up < age {
			age, last = up, a.Node
		}
	}
	if last == "" {
		return "in the last 5 minutes"
	}
	return "since " + r.Now.Add(-age).Format("15:04 MST") + ", when " + last + " was started"
}
