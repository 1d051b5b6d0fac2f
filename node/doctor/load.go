package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
)

// threshold returns the share of a limit from which its use is reported.
func threshold(what string) float64 {
	switch what {
	case CPU:
		return 0.8 // default of --shed-cpu, where nodes begin to reject requests
	case MemoryBudget:
		return 0.5 // from this share on, a node begins to do without compression and mirrors
	case UpstreamPending:
		return 0.5 // the queue should be empty
	case UpstreamBusy, LimitUsers:
		return 1 // a full connection pool is normal; the queue shows whether it is a problem
	}
	return 0.9
}

// load reports resources that are nearly used up, each once for all nodes.
func (r Survey) load() api.Check {
	c := api.Check{Name: api.CheckLoad}
	var cpu float64
	budget := -1.0 // the largest share; negative if no node reports a budget
	type resource struct{ what, of string }
	var full groups[resource]
	worst := map[resource]Use{}
	for _, a := range r.Answers {
		for _, u := range a.Uses {
			if u.Limit <= 0 {
				continue
			}
			share := u.Used / u.Limit
			switch u.What {
			case CPU:
				cpu = max(cpu, share)
			case MemoryBudget:
				budget = max(budget, share)
			}
			if share < threshold(u.What) || (u.What == CPU && a.Shedding) {
				continue
			}
			of := resource{u.What, u.Of}
			full.add(of, a.Node, time.Time{})
			if before, known := worst[of]; !known || share > before.Used/before.Limit {
				worst[of] = u
			}
		}
	}
	c.Findings = slices.Concat(
		r.sheddingNodes(),
		r.reported("disk_unwritable"),
		r.reported("disk_frozen"),
		r.reported("file_locked", "file_damaged", "node_not_ready"),
		r.reported("http3_port_closed"),
	)
	c.Notes = slices.Concat(r.reported("http3_buffer_small"), r.waitingLimits())
	for _, of := range full.keys {
		nodes := full.nodes[of]
		upTo := ""
		if len(nodes) > 1 && !slices.Contains([]string{UpstreamBusy, LimitUsers, LimitTraffic, LimitKeys}, of.what) {
			upTo = "up to "
		}
		c.Findings = append(c.Findings, api.Finding{
			Code:   "resource_short",
			What:   joinSome(nodes) + ": " + upTo + describeUse(worst[of]),
			Nodes:  nodes,
			Next:   nextForUse(worst[of]),
			Amount: worst[of].Used / worst[of].Limit,
		})
	}
	for _, s := range r.Silent {
		if s.Status == api.MemberAlive && s.Descriptors >= threshold(Descriptors) {
			const format = "%s: %.0f %% of its file descriptors were open at its last report; it accepts no new connections"
			c.Findings = append(c.Findings, api.Finding{
				Code:  "resource_short",
				What:  fmt.Sprintf(format, s.Name, 100*s.Descriptors),
				Nodes: []string{s.Name},
				Next:  nextForUse(Use{What: Descriptors}),
			})
		}
	}
	c.Summary = fmt.Sprintf("all nodes are below their limits; the busiest one uses %.0f %% of its CPU", 100*cpu)
	if budget >= 0 {
		c.Summary += fmt.Sprintf(", and the fullest memory budget is at %.0f %%", 100*budget)
	}
	if len(c.Findings) > 0 {
		c.Summary = "some nodes are at or close to a limit"
	}
	return c
}

// sheddingNodes reports the nodes that reject requests because they are out of CPU.
func (r Survey) sheddingNodes() []api.Finding {
	nodes := r.nodesWhere(func(a NodeReport) bool { return a.Shedding })
	if len(nodes) == 0 {
		return nil
	}
	n := len(nodes)
	rejects := verb(n, "is overloaded and rejects", "are overloaded and reject")
	return []api.Finding{{
		Code: "node_shedding",
		What: fmt.Sprintf("%s %s some of %s requests, because %s out of CPU",
			joinSome(nodes), rejects, verb(n, "its", "their"), verb(n, "it is", "they are")),
		Nodes: nodes,
		Next:  showTop,
		Harms: true,
	}}
}

// describeUse describes the use of a resource.
func describeUse(u Use) string {
	percent := fmt.Sprintf("%.0f %%", 100*u.Used/u.Limit)
	switch u.What {
	case CPU:
		return percent + " of the CPU is in use"
	case Memory:
		return fmt.Sprintf("%s of the cgroup's memory limit of %s is in use", percent, mebibytes(u.Limit))
	case Heap:
		return fmt.Sprintf("%s of the Go memory limit of %s is in use", percent, mebibytes(u.Limit))
	case MemoryBudget:
		return fmt.Sprintf(
			"%s of the memory budget of %s is in use; from 50 %% responses are not compressed, and from 65 %% requests are rejected by priority",
			percent,
			mebibytes(u.Limit),
		)
	case Descriptors:
		return fmt.Sprintf("%.0f of %.0f file descriptors are open", u.Used, u.Limit)
	case Connections:
		return fmt.Sprintf("%.0f of %.0f client connections are open", u.Used, u.Limit)
	case Requests:
		return fmt.Sprintf("%.0f of %.0f requests are in flight", u.Used, u.Limit)
	case UpstreamPending:
		return fmt.Sprintf("%.0f requests wait for a connection to %s, at most %.0f can wait", u.Used, u.Of, u.Limit)
	case UpstreamBusy:
		return fmt.Sprintf("all %.0f connections to %s are in use", u.Limit, u.Of)
	case LimitUsers:
		return fmt.Sprintf(
			"hourly and daily rate limits have more than %.0f active keys: a restart resets the counts of the least used keys",
			u.Limit,
		)
	case LimitTraffic:
		return fmt.Sprintf("limits have recently used up their budget of %s/s for messages to other nodes: "+
			"clients within their limits can wait or get 429; add nodes, or give routes fewer limits",
			mebibytes(u.Limit))
	case LimitKeys:
		return fmt.Sprintf("limits have recently run out of their room for %.0f keys: "+
			"the counts of idle keys are dropped, and new keys can share one count", u.Limit)
	}
	return fmt.Sprintf("%s of %s", percent, u.What)
}

func mebibytes(bytes float64) string { return fmt.Sprintf("%.0f MiB", bytes/(1<<20)) }

func nextForUse(u Use) string {
	switch u.What {
	case Descriptors, Connections:
		return showSockets
	case UpstreamPending, UpstreamBusy:
		return showStatus
	case LimitTraffic, LimitKeys:
		return showLimits
	}
	return showTop
}

// since returns the time between two moments, in whole seconds.
func since(now, then time.Time) string { return now.Sub(then).Round(time.Second).String() }
