package demo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Files that all nodes use.
const (
	routesName  = "routes.yaml"
	keyringName = "keyring.json"
	caName      = "ca.pem"
	caKeyName   = "ca-key.pem"

	certificateLifetime = "24h"
)

const (
	nodesPerRegion = 2
	pollInterval   = 100 * time.Millisecond
	wholeWithin    = 2 * time.Minute // an idle machine needs a second
)

func regions() []string { return []string{"us", "eu", "apac"} }

// mesh is a mesh of processes.
type mesh struct {
	program program
	dir     string
	nodes   []*node
}

// prepare creates the files that all nodes need. It runs the same commands as a user would.
func (m *mesh) prepare(routes []byte) error {
	if err := os.WriteFile(filepath.Join(m.dir, routesName), routes, 0o600); err != nil {
		return fmt.Errorf("write route file: %w", err)
	}
	if err := m.program.run("keygen", "--keyring", filepath.Join(m.dir, keyringName)); err != nil {
		return err
	}
	return m.program.run("cert", "ca", "--for", certificateLifetime,
		"--out", filepath.Join(m.dir, caName), "--out-key", filepath.Join(m.dir, caKeyName))
}

// start starts a node for each region, then the second ones. All but the first join it.
func (m *mesh) start(ctx context.Context, ready func(*node)) error {
	for i := range nodesPerRegion {
		for _, region := range regions() {
			n := &node{name: fmt.Sprintf("%s-%d", region, i+1), region: region, dir: m.dir}
			err := m.program.run("cert", "node", n.name, "--for", certificateLifetime,
				"--ca", filepath.Join(m.dir, caName), "--ca-key", filepath.Join(m.dir, caKeyName),
				"--out", n.path(".pem"), "--out-key", n.path("-key.pem"))
			if err != nil {
				return err
			}
			if err := n.start(m.program, m.seed()); err != nil {
				return err
			}
			m.nodes = append(m.nodes, n)
			if err := n.waitReady(ctx); err != nil {
				return err
			}
			ready(n)
		}
	}
	return nil
}

// seed returns the gossip address of the first node, or "" if there is none yet.
func (m *mesh) seed() string {
	if len(m.nodes) == 0 {
		return ""
	}
	return m.nodes[0].target.listen.Gossip
}

// node returns the node with a name, which must exist.
func (m *mesh) node(name string) *node {
	for _, n := range m.nodes {
		if n.name == name {
			return n
		}
	}
	panic("no node " + name)
}

// missing returns what the mesh lacks to be whole, or "".
func (m *mesh) missing(ctx context.Context) string {
	for _, n := range m.nodes {
		status, err := n.target.admin.Status(ctx)
		if err != nil {
			return n.name + " does not respond"
		}
		if lack := lacks(status, len(m.nodes)); lack != "" {
			return lack
		}
	}
	return ""
}

// lacks returns what a node misses of a whole mesh of so many nodes, or "".
func lacks(s api.Status, nodes int) string {
	held := s.Held("all", 1)
	switch {
	case held.Held != nodes || len(held.Late) > 0:
		return fmt.Sprintf("%s sees %d of %d nodes", s.Node.Name, held.Held, nodes)
	case len(s.Drift.Nodes) > 0:
		return s.Drift.Nodes[0].Name + " does not have the newest routes"
	case s.Node.State != api.StateServing:
		return s.Node.Name + " is " + s.Node.State
	}
	for _, u := range s.Upstreams {
		for _, e := range u.Endpoints {
			if !e.Healthy {
				return fmt.Sprintf("%s does not use an endpoint in %s yet", s.Node.Name, e.Region)
			}
		}
	}
	return ""
}

// shareAtHome returns which part of the requests to a node its own region serves, in [0,1].
func shareAtHome(s api.Status) float64 {
	for _, u := range s.Upstreams {
		for _, r := range u.Regions {
			if r.Region == s.Node.Region {
				return r.Share
			}
		}
	}
	return 0
}

// crashed returns the name of a node that has ended without being killed, or "".
func (m *mesh) crashed() string {
	for _, n := range m.nodes {
		select {
		case <-n.ended:
			if !n.target.killed.Load() {
				return n.name
			}
		default:
		}
	}
	return ""
}

// stop ends all nodes at once: nobody needs them any more.
func (m *mesh) stop() {
	for _, n := range m.nodes {
		n.end()
	}
}

// logs returns the end of each node's log, for an error message.
func (m *mesh) logs() string {
	var b strings.Builder
	for _, n := range m.nodes {
		if text := n.logTail(); text != "" {
			b.WriteString("\n" + n.name + ": " + text)
		}
	}
	return b.String()
}
