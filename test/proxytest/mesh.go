package proxytest

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/dataplane/feature"
)

// Mesh connects the features of several gateways without gossip. A gateway receives the states of the other gateways
// when it starts, and a committed change reaches all gateways at once. The zero value is an empty mesh.
type Mesh struct {
	// Intercept, if not nil, handles each call of a service on the node named to, and may call deliver. Use it
	// to delay calls or lose replies. Set it before the first gateway starts.
	Intercept func(to, service string, deliver func() ([]byte, error)) ([]byte, error)

	mu       sync.Mutex // guards the rest
	gateways []*Gateway
	cutOff   map[string]bool
}

// CutOff separates a node from all other nodes, or connects it again. The node is still listed as alive, as it is
// before gossip notices a failure. Call Sync to deliver the changes that it has missed.
func (m *Mesh) CutOff(node string, isCutOff bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.cutOff == nil {
		m.cutOff = map[string]bool{}
	}
	m.cutOff[node] = isCutOff
}

// Sync replicates all states between the gateways that can reach each other.
func (m *Mesh) Sync() error {
	for _, g := range m.all() {
		if err := m.push(g); err != nil {
			return err
		}
	}
	return nil
}

func (m *Mesh) join(g *Gateway) error {
	m.mu.Lock()
	m.gateways = append(m.gateways, g)
	m.mu.Unlock()
	return m.Sync()
}

func (m *Mesh) all() []*Gateway {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.gateways)
}

func (m *Mesh) reaches(from, to string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return from == to || (!m.cutOff[from] && !m.cutOff[to])
}

// push sends the states of one gateway to the other gateways.
func (m *Mesh) push(from *Gateway) error {
	for _, to := range m.all() {
		if to == from || !m.reaches(from.name, to.name) {
			continue
		}
		if err := replicate(from, to); err != nil {
			return fmt.Errorf("replicate from %s to %s: %w", from.name, to.name, err)
		}
	}
	return nil
}

func replicate(from, to *Gateway) error {
	for _, source := range from.states.Replicated() {
		for _, target := range to.states.Replicated() {
			if source.Name != target.Name {
				continue
			}
			delta, err := source.State.Delta(target.State.Digest())
			if err == nil && len(delta) > 0 {
				err = target.State.Merge(delta)
			}
			if err != nil {
				return fmt.Errorf("state %s: %w", source.Name, err)
			}
		}
	}
	return nil
}

// meshView is the mesh as one node sees it. It implements feature.Mesh.
type meshView struct {
	mesh *Mesh
	node string
}

func (v meshView) Nodes() (nodes []feature.Node) {
	for _, g := range v.mesh.all() {
		nodes = append(nodes, feature.Node{Name: g.name, Alive: true})
	}
	return nodes
}

func (v meshView) Call(_ context.Context, node, service string, request []byte) ([]byte, error) {
	if !v.mesh.reaches(v.node, node) {
		return nil, fmt.Errorf("%s cannot reach %s", v.node, node)
	}
	serve := v.findService(node, service)
	if serve == nil {
		return nil, fmt.Errorf("%s has no service %q", node, service)
	}
	if v.mesh.Intercept == nil {
		return serve(request)
	}
	return v.mesh.Intercept(node, service, func() ([]byte, error) { return serve(request) })
}

func (v meshView) findService(node, service string) feature.Service {
	for _, g := range v.mesh.all() {
		for _, f := range g.features {
			if g.name == node && f.Services[service] != nil {
				return f.Services[service]
			}
		}
	}
	return nil
}

func (v meshView) CallAll(ctx context.Context, service string, request []byte) map[string][]byte {
	answers := map[string][]byte{}
	for _, node := range v.Nodes() {
		if answer, err := v.Call(ctx, node.Name, service, request); err == nil {
			answers[node.Name] = answer
		}
	}
	return answers
}
