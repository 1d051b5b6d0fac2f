package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

// Survey has the reports of all nodes, as one node collected them. It has many methods: one for
// each check and what it needs.
type Survey struct {
	Node    string    // the node that collected the reports
	Now     time.Time // by the clock of Node
	Answers []NodeReport
	Silent  []Unreachable

	// Unsupported has the members that are too old for this mesh. They are neither in Answers nor in Silent.
	Unsupported []UnsupportedNode

	Envoys []api.Envoy // those of the whole mesh
}

// UnsupportedNode is a node whose release is too old for the mesh.
type UnsupportedNode struct {
	Name   string
	Reason string // the version that it runs, and what to do; it continues a sentence that begins with the name
}

// NodeReport is the report of one node. Asked and Answered are the times of the request and
// the response, by the clock of the node that collects.
type NodeReport struct {
	Facts
	Asked, Answered time.Time
}

// Unreachable is a node that did not respond, with what is known of it from gossip.
type Unreachable struct {
	Name, Region string
	Status       string // the status in Serf
	Reason       string
	Code         string  // as in api.Unanswered
	Descriptors  float64 // share of its file descriptors in use at its last report; 0 = unknown
}

// Diagnose runs all checks.
func Diagnose(r Survey) api.Diagnosis {
	slices.SortFunc(r.Answers, func(a, b NodeReport) int { return cmp.Compare(a.Node, b.Node) })
	shares := r.collectShares()
	d := api.Diagnosis{
		Node:       r.Node,
		Time:       r.Now,
		OK:         true,
		Nodes:      []string{},
		Unanswered: []api.Unanswered{},
		Checks: []api.Check{
			r.routes(shares),
			r.upstreams(shares),
			r.members(),
			r.load(),
			r.failures(shares),
			r.certificates(),
			r.traffic(shares),
		},
	}
	for _, a := range r.Answers {
		d.Nodes = append(d.Nodes, a.Node)
	}
	for _, s := range r.Silent {
		d.Unanswered = append(d.Unanswered, api.Unanswered{Node: s.Name, Reason: s.Reason, Code: s.Code})
	}
	r.noteUnknownCodes(d.Checks)
	r.recall(d.Checks)
	d.Incidents = r.incidents(d.Checks, shares)
	for i := range d.Checks {
		c := &d.Checks[i]
		c.OK = len(c.Findings) == 0
		d.OK = d.OK && c.OK
		c.Findings = limitFindings(c.Findings, maxFindings)
		c.Notes = limitFindings(c.Notes, maxFindings)
	}
	return d
}

// maxFindings is the maximum for one check. More would not help: the first ones show the
// cause.
const maxFindings = 20

// limitFindings returns the first findings and counts the rest. The result is never nil.
func limitFindings(all []api.Finding, limit int) []api.Finding {
	if more := len(all) - limit; more > 0 {
		rest := api.Finding{Code: "more", What: fmt.Sprintf("and %d more", more), Next: all[limit].Next}
		all = append(all[:limit:limit], rest)
	}
	for i := range all {
		if all[i].Nodes == nil {
			all[i].Nodes = []string{}
		}
	}
	return append([]api.Finding{}, all...)
}

// nodesWhere returns the nodes for whose reports holds is true.
func (r Survey) nodesWhere(holds func(NodeReport) bool) (nodes []string) {
	for _, a := range r.Answers {
		if holds(a) {
			nodes = append(nodes, a.Node)
		}
	}
	return nodes
}

// groups merges equal findings of several nodes.
type groups[K comparable] struct {
	keys  []K
	nodes map[K][]string
	since map[K]time.Time
}

// grouped returns the keys that keysOf finds in the reports, each with the nodes that report it.
func grouped[K comparable](r Survey, keysOf func(NodeReport) []K) (g groups[K]) {
	for _, a := range r.Answers {
		for _, key := range keysOf(a) {
			g.add(key, a.Node, time.Time{})
		}
	}
	return g
}

func (g *groups[K]) add(key K, node string, since time.Time) {
	if g.nodes == nil {
		g.nodes = map[K][]string{}
		g.since = map[K]time.Time{}
	}
	if _, known := g.nodes[key]; !known {
		g.keys = append(g.keys, key)
	}
	if !slices.Contains(g.nodes[key], node) {
		g.nodes[key] = append(g.nodes[key], node)
	}
	if before := g.since[key]; !since.IsZero() && (before.IsZero() || since.Before(before)) {
		g.since[key] = since
	}
}

// findings returns a finding for each key, with its nodes and the time since when it holds. describe
// says what was found, and what to run next.
func (g *groups[K]) findings(
	code string,
	describe func(key K, nodes []string) (what, next string),
) (all []api.Finding) {
	for _, key := range g.keys {
		what, next := describe(key, g.nodes[key])
		all = append(all, api.Finding{Code: code, What: what, Nodes: g.nodes[key], Since: g.since[key], Next: next})
	}
	return all
}

// joinSome joins up to six names and counts the rest.
func joinSome(names []string) string { return prose.List(names, 6) }

func short(digest string) string { return digest[:min(len(digest), 12)] }

// verb returns the verb that fits n.
func verb(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}
