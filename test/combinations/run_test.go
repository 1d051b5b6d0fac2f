package combinations

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/oidctest"
	"github.com/meshgw/meshgw/test/poll"
)

const (
	batchSize = 160 // combinations in one route table
	workers   = 16  // combinations that are probed at once
)

// result is what a run has found.
type result struct {
	probed     int
	findings   []finding
	objections map[*combination]api.Mistake
}

// build returns the combinations whose entries can be merged.
func (m *mesh) build(all []*combination) []*combination {
	return slices.DeleteFunc(all, func(c *combination) bool {
		m.built++
		return c.build(fmt.Sprint("c", m.built), m.services.variables) != nil
	})
}

// run serves and probes the combinations to which validation does not object.
func (m *mesh) run(all []*combination) result {
	total := result{objections: map[*combination]api.Mistake{}}
	for batch := range slices.Chunk(m.build(all), batchSize) {
		accepted, objections := m.validate(batch)
		maps.Copy(total.objections, objections)
		probes := m.prepare(accepted)
		inParallel(probes, func(p *probe) {
			if p.leftOut {
				p.checkEffects()
			} else {
				p.run()
			}
		})
		m.checkRecords(probes)
		for _, p := range probes {
			total.findings = append(total.findings, p.findings...)
		}
		total.probed += len(probes)
	}
	return total
}

// prepare serves the combinations, and returns their probes once both nodes are ready for them.
func (m *mesh) prepare(all []*combination) []*probe {
	m.services.forget()
	for _, n := range m.nodes {
		n.log.forget()
	}
	m.serve(all)
	var probes []*probe
	for _, c := range all {
		probes = append(probes, &probe{combination: c, mesh: m, node: m.nodes[0], rule: ruleLogin})
	}
	inParallel(probes, (*probe).awaitReady)
	inParallel(probes, (*probe).logIn)
	if slices.ContainsFunc(all, func(c *combination) bool { return len(c.logins) > 0 }) {
		time.Sleep(oidctest.FirstTokenLifetime) // the nodes are other processes, so their clocks cannot be advanced
	}
	m.awaitFullCapacity()
	return probes
}

// awaitFullCapacity waits until the change of the route table no longer lowers the capacity that eu offers to us. A node
// estimates that capacity from its CPU time per request, and a large change takes much CPU time between few requests.
func (m *mesh) awaitFullCapacity() {
	const (
		unmeasuredRate = 20          // requests/s; below it, failover.Headroom does not estimate the CPU time per request
		reportInterval = time.Second // how often a node sends its capacity
	)
	poll.Until(m.t, "the node in eu is idle", func() bool {
		status, err := m.nodes[0].Admin.Status(m.t.Context())
		if err != nil {
			return false
		}
		isIdle := status.Load.RPS < unmeasuredRate
		if !isIdle {
			time.Sleep(reportInterval / 4) // the status of a large table takes CPU time too
		}
		return isIdle
	})
	time.Sleep(reportInterval)
}

// awaitReady waits until the nodes have loaded what the route needs, such as keys, and us knows that eu has the upstream.
func (p *probe) awaitReady() {
	for _, n := range p.mesh.nodes {
		p.eventually(n.Name+" does not serve the route", func() bool {
			r := p.request("personal")
			r.node = n
			r.path += "?ready"
			return p.mesh.client.send(p.mesh.t.Context(), p.host(), r).Status != http.StatusServiceUnavailable
		})
	}
}

// checkRecords checks what the services, the logs and the metrics have recorded about the exchanges.
func (m *mesh) checkRecords(probes []*probe) {
	// A node logs a request after its response. If lines are still missing after the wait, checkObserved reports them.
	_ = poll.Wait(m.t.Context(), poll.Patience/3, "all requests are logged", func() error {
		for _, p := range probes {
			if slices.ContainsFunc(p.exchanges, func(x *exchange) bool { return x.ID != "" && len(x.node.log.linesOf(x.ID)) == 0 }) {
				return fmt.Errorf("a request of %v is missing", p)
			}
		}
		return nil
	})
	counted := map[*node]map[string]int{}
	_ = poll.Wait(m.t.Context(), poll.Patience/3, "the logs and the metrics agree", func() error {
		for _, n := range m.nodes {
			counted[n] = n.counted(m.t)
		}
		for _, n := range m.nodes {
			if slices.ContainsFunc(probes, func(p *probe) bool { return n.log.count(p.routeName()) != counted[n][p.routeName()] }) {
				return fmt.Errorf("they differ at %s", n.Name)
			}
		}
		return nil
	})
	inParallel(probes, func(p *probe) {
		p.checkExchanges()
		p.checkObserved(counted)
	})
}

func inParallel(probes []*probe, do func(*probe)) {
	var group errgroup.Group
	group.SetLimit(workers)
	for _, p := range probes {
		group.Go(func() error {
			do(p)
			return nil
		})
	}
	_ = group.Wait() // no function returns an error
}

// report fails the test for each finding that is no exception. If a smaller combination breaks the same rule, only
// that combination is reported. Findings that differ only in their combination are reported together.
func (m *mesh) report(findings []finding) {
	findings = slices.DeleteFunc(slices.Clone(findings), func(f finding) bool {
		return slices.ContainsFunc(exceptions(), func(e exception) bool { return e.covers(f) })
	})
	var smallest []finding
	alike := map[string][]string{}
	for _, f := range findings {
		if slices.ContainsFunc(findings, func(other finding) bool { return other.rule == f.rule && other.isPartOf(f.combination) }) {
			continue
		}
		if kind := f.kind(); alike[kind] == nil {
			smallest = append(smallest, f)
		}
		alike[f.kind()] = append(alike[f.kind()], f.String())
	}
	for _, f := range smallest {
		file, err := json.Marshal(object{"routes": f.routes, "upstreams": f.upstreams})
		if err != nil {
			m.t.Fatal(err)
		}
		m.t.Errorf("broken rule: %s\nby: %s\nfor %v: %s\n%v\n  route file: %s", f.rule, strings.Join(alike[f.kind()], "; "), f.combination, f.detail, f.exchange, file)
	}
}

// kind is the same for findings that probably have the same cause.
func (f finding) kind() string { return fmt.Sprintf("%s %.20s", f.rule, f.detail) }

// isPartOf reports whether c has fewer entries than other, all of which are in other.
func (c *combination) isPartOf(other *combination) bool {
	return len(c.entries) < len(other.entries) && !slices.ContainsFunc(c.entries, func(e *entry) bool { return !other.uses(e.Name) })
}
