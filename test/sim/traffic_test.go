package sim

import (
	"context"
	"encoding/json"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/meshtest"
	"github.com/meshgw/meshgw/test/pki"
)

// traffic is a world with servers, clients and the model. Clients run in their own goroutines. They may use shape,
// model, log, and the methods in client_test.go, but not the machines.
type traffic struct {
	*world
	shape   *shape
	model   *model
	servers []*server
	clients sync.WaitGroup
	done    chan struct{}    // closed when the clients have to stop
	onStart []func(node int) // called when the process of a node has begun

	identity *pki.Identity // that the nodes show to TLS clients
}

// warmUp is how long the clients run before the first fault.
const warmUp = 5 * time.Second

// playWithClients runs the scenario with clients that a seed chooses, and adds its verdicts to a summary.
func playWithClients(t *testing.T, seed uint64, total *summary) {
	t.Helper()
	s := drawShape(generator(seed, "shape"))
	settings := s.scenario(seed)
	settings.summary = total
	inBubble(t, settings, startTraffic(s, (*traffic).play))
}

// withTraffic starts the servers and the nodes of a shape, and calls play when the mesh has formed.
func withTraffic(t *testing.T, seed uint64, s *shape, play func(*traffic)) {
	t.Helper()
	inBubble(t, s.scenario(seed), startTraffic(s, play))
}

func startTraffic(s *shape, play func(*traffic)) func(*world) {
	return func(w *world) {
		tr := &traffic{world: w, shape: s, model: newModel(s), done: make(chan struct{})}
		w.log.logf("%v", s)
		tr.change(func(*truth) {})
		tr.useCertificate()
		tr.startServers()
		defer tr.stopServers()
		for _, m := range w.machines {
			tr.start(m)
		}
		if w.within(time.Minute, "all see all", w.allSeeAll) {
			play(tr)
		}
	}
}

// generator returns the random generator for one part of a scenario, so that the parts do not change each other.
func generator(seed uint64, part string) *rand.Rand {
	h := fnv.New64a()
	_, _ = h.Write([]byte(part))
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

// play applies the rules' objects, and runs their clients during the scenario's events.
func (tr *traffic) play() {
	var selected []rule
	events := tr.faults()
	for _, named := range allRules() {
		r := named.make(tr, generator(tr.scenario.seed, named.name))
		events = append(events, r.events...)
		if err := tr.applyAt(tr.machines[0], &r.objects, api.ApplyOptions{}); err != nil {
			tr.log.fail("the objects of the rule %s are not applied: %v", named.name, err)
			return
		}
		if named.isSelected() {
			selected = append(selected, r)
		}
	}
	if !tr.within(10*time.Second, "all tables are equal", tr.equalTables) {
		return
	}
	time.Sleep(5 * time.Second) // the first health checks and load reports arrive
	tr.model.begin()
	for _, r := range selected {
		if r.start != nil {
			r.start()
		}
	}
	time.Sleep(warmUp)
	tr.runEvents(events)
	close(tr.done)
	tr.clients.Wait()
	for _, r := range selected {
		if r.finish != nil && !tr.failed() {
			r.finish()
		}
	}
}

// applyAt adds or replaces objects of the route table at a node.
func (tr *traffic) applyAt(m *machine, objects *routetable.Spec, o api.ApplyOptions) error {
	doc, err := json.Marshal(objects)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(tr.t.Context(), 10*time.Second)
	defer cancel()
	_, err = m.process.client.Apply(ctx, doc, o)
	return err
}

// change records a change in the model, and makes the network behave accordingly.
func (tr *traffic) change(edit func(*truth)) {
	tr.model.change(edit)
	tr.net.SetPaths(pathsOf(tr.model.now()))
}

// pathsOf returns the network's paths in a state. Clients and the operator are next to every node.
func pathsOf(t *truth) func(from, to string) meshtest.Path {
	regions, nodes := map[string]int{}, map[string]int{}
	for i, n := range t.shape.nodes {
		regions[n.ip] = n.region
		nodes[n.ip] = i
	}
	for _, s := range t.shape.servers {
		regions[s.ip] = s.region
	}
	return func(from, to string) meshtest.Path {
		path := meshtest.Path{Loss: t.loss, Jitter: t.lateness}
		a, hasSource := regions[from]
		b, hasTarget := regions[to]
		if hasSource && hasTarget {
			path.Delay = t.shape.latency[a][b]
			path.Blocked = !t.regionsConnected(a, b)
		}
		sender, fromNode := nodes[from]
		receiver, toNode := nodes[to]
		if (fromNode && t.nodes[sender] == nodePaused) || (fromNode && toNode && !t.nodesConnected(sender, receiver)) {
			path.Blocked = true
		}
		if fromNode && toNode && sender != receiver && (t.unjoined[sender] || t.unjoined[receiver]) {
			path.Blocked = true
		}
		path.Unread = toNode && t.nodes[receiver] == nodePaused
		return path
	}
}
