package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Validation is the result for a valid route file.
type Validation struct {
	Valid    bool      `json:"valid"`              // Always true, because an invalid file gets status 422.
	Warnings []Mistake `json:"warnings,omitempty"` // The warnings about the file's objects, as they would be in the route table.
}

// RoutesCheck says for each node whether it could serve a change of the route table.
type RoutesCheck struct {
	Nodes []NodeCheck `json:"nodes"` // The answers, ordered by node. The list is empty if the change writes nothing.
}

// NodeCheck is the answer of one node.
type NodeCheck struct {
	Node string `json:"node"` // The name of the node.

	// Unanswered is the reason why the node did not answer. It is empty if the node answered.
	Unanswered string `json:"unanswered,omitempty"`

	Problems []Mistake `json:"problems"` // Up to 50 reasons why the node could not serve the change. Each `field` is a path within its object, such as `tls.ca`.
}

// Refusal returns a problem that lists what nodes could not serve, warnings included, or nil if
// there is nothing. Nodes that did not answer are no reason to refuse a change.
func (c RoutesCheck) Refusal() *Problem { return c.refusal(true) }

// Obstacle is Refusal without warnings.
func (c RoutesCheck) Obstacle() *Problem {
	p := c.refusal(false)
	if p != nil {
		p.Detail += ". To apply it anyway, add --force, or ?strict=false in the API"
	}
	return p
}

func (c RoutesCheck) refusal(strict bool) *Problem {
	var unable []string
	var found nodesByText
	for _, n := range c.Nodes {
		for _, m := range n.Problems {
			if strict || !m.warns() {
				unable = append(unable, n.Node)
				found.add(m.inObject(), n.Node)
			}
		}
	}
	unable = slices.Compact(unable)
	if len(unable) == 0 {
		return nil
	}
	p := NewProblem(http.StatusConflict, "nothing was changed: %s could not serve all of it", joinSome(unable))
	for _, line := range found.lines() {
		p.Errors = append(p.Errors, Mistake{Detail: line})
	}
	return p
}

// warns reports whether m is only a warning. Nodes of the release before Warning was added warn only of
// names without an address.
func (m Mistake) warns() bool { return m.Warning || m.Field == "endpoints" }

// Lines describes the answers: first the nodes that are ready, then each problem and each
// reason for no answer, with the nodes that have it.
func (c RoutesCheck) Lines() []string {
	ready, rest := c.lines()
	return append(ready, rest...)
}

// Warnings are those of Lines that do not say that nodes are ready.
func (c RoutesCheck) Warnings() (all []Mistake) {
	_, rest := c.lines()
	for _, line := range rest {
		all = append(all, Mistake{Detail: line})
	}
	return all
}

func (c RoutesCheck) lines() (areReady, others []string) {
	var ready, rest nodesByText
	for _, n := range c.Nodes {
		switch {
		case n.Unanswered != "":
			rest.add(n.Unanswered, n.Node)
		case len(n.Problems) == 0:
			ready.add("ready", n.Node)
		}
		for _, m := range n.Problems {
			rest.add(m.inObject(), n.Node)
		}
	}
	return ready.lines(), rest.lines()
}

// nodesByText groups nodes that say the same.
type nodesByText struct {
	texts []string
	nodes map[string][]string
}

func (g *nodesByText) add(text, node string) {
	if g.nodes == nil {
		g.nodes = map[string][]string{}
	}
	if g.nodes[text] == nil {
		g.texts = append(g.texts, text)
	}
	g.nodes[text] = append(g.nodes[text], node)
}

func (g *nodesByText) lines() (all []string) {
	for _, text := range g.texts {
		all = append(all, joinSome(g.nodes[text])+": "+text)
	}
	return all
}

// joinSome joins the first names and counts the rest.
func joinSome(names []string) string {
	const most = 10
	if more := len(names) - most; more > 0 {
		return strings.Join(names[:most], ", ") + fmt.Sprintf(" and %d more", more)
	}
	return strings.Join(names, ", ")
}

// inObject returns the text of a mistake whose field is relative to its object.
func (m Mistake) inObject() string {
	parts := []string{strings.Replace(m.Object, "/", " ", 1), m.Field, m.Detail}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ": ")
}
