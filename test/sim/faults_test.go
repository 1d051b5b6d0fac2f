package sim

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// faults returns the events that every scenario with clients can draw.
func (tr *traffic) faults() []event {
	return []event{
		{weight: 4, do: tr.cutOffRegion},
		{weight: 3, do: tr.crashRegion},
		{weight: 2, do: tr.cutBetweenRegions},
		{weight: 2, do: tr.isolateNode},
		{weight: 2, do: tr.crashNode},
		{weight: 2, do: tr.pauseNode},
		{weight: 3, do: tr.spoilDatagrams},
		{weight: 4, do: tr.breakServer},
		{weight: 4, do: tr.breakServersOfRegion},
		{weight: 5, do: tr.repair},
		{weight: 4, orderly: true, do: tr.restartNode},
		{weight: 2, orderly: true, do: tr.restartBatch},
		{weight: 1, orderly: true, do: tr.restartOverlapping},
		{weight: 1, orderly: true, do: tr.stopNode},
		{weight: 2, orderly: true, do: tr.joinNode},
		{weight: 2, orderly: true, do: tr.joinLater},
		{weight: 2, orderly: true, do: tr.rollOut},
	}
}

// lastingFaults returns the faults that may last for minutes. Each of them loses nodes, and divides the mesh into at most two sides.
func (tr *traffic) lastingFaults() []func(*rand.Rand) {
	all := []func(*rand.Rand){tr.isolateNode, tr.isolateNode, tr.killProcess}
	if len(tr.shape.regions) > 1 {
		all = append(all, tr.cutOffRegion, tr.cutOffRegion, tr.cutOffRegion, tr.crashRegion, tr.crashRegion)
	}
	return all
}

// oneIn returns a random machine whose node is in the given state, or nil if there is none.
func (tr *traffic) oneIn(r *rand.Rand, state nodeState) *machine {
	now := tr.model.now()
	for _, i := range r.Perm(len(tr.machines)) {
		if now.nodes[i] == state {
			return tr.machines[i]
		}
	}
	return nil
}

// start starts a node. The model counts it as serving as soon as a load balancer would.
func (tr *traffic) start(m *machine) {
	tr.change(func(t *truth) {
		t.nodes[m.index] = nodeStarting
		t.poweredOff[m.index] = false
	})
	m.start()
	for _, notify := range tr.onStart {
		notify(m.index)
	}
	p := m.process
	tr.goroutines.Go(func() {
		for p.stopped() {
			select {
			case <-p.ended:
				if p.err != nil && !p.killed.Load() {
					tr.log.fail("%s does not start: %v", m.name, p.err)
				}
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
		tr.model.change(func(t *truth) {
			if t.nodes[m.index] == nodeStarting && !p.killed.Load() {
				t.nodes[m.index] = nodeServing
			}
		})
	})
}

// stop stops a node in good order, and waits for its end.
func (tr *traffic) stop(m *machine) {
	tr.change(func(t *truth) { t.nodes[m.index] = nodeStopping })
	m.stop()
	tr.change(func(t *truth) { t.nodes[m.index] = nodeStopped })
}

// crash kills a node. If the machine is powered off too, connections to it time out instead of being refused.
func (tr *traffic) crash(m *machine, powerOff bool) {
	tr.log.logf("%s crashes (powered off: %v)", m.name, powerOff)
	tr.change(func(t *truth) {
		t.nodes[m.index] = nodeCrashed
		t.poweredOff[m.index] = powerOff
	})
	m.crash()
}

func (tr *traffic) restartNode(r *rand.Rand) {
	if m := tr.oneIn(r, nodeServing); m != nil {
		tr.stop(m)
		time.Sleep(time.Duration(r.Int64N(int64(2 * time.Second))))
		tr.start(m)
	}
}

// restartBatch restarts half of the nodes of a healthy mesh at almost the same time.
func (tr *traffic) restartBatch(r *rand.Rand) {
	if !tr.wasHealthy(time.Now(), time.Now()) {
		return
	}
	var batch []*machine
	var stopping sync.WaitGroup
	for range len(tr.up()) / 2 {
		if m := tr.oneIn(r, nodeServing); m != nil {
			batch = append(batch, m)
			stopping.Go(func() { tr.stop(m) })
			time.Sleep(time.Duration(1+r.IntN(50)) * time.Millisecond)
		}
	}
	stopping.Wait()
	for _, m := range batch {
		time.Sleep(time.Duration(r.IntN(50)) * time.Millisecond)
		tr.start(m)
	}
}

// restartOverlapping restarts two nodes of a healthy mesh. The first node starts while the second node drains.
func (tr *traffic) restartOverlapping(r *rand.Rand) {
	first := tr.oneIn(r, nodeServing)
	if first == nil || len(tr.up()) < 4 || !tr.wasHealthy(time.Now(), time.Now()) {
		return
	}
	tr.stop(first)
	second := tr.oneIn(r, nodeServing)
	if second == nil {
		return
	}
	var stopping sync.WaitGroup
	stopping.Go(func() { tr.stop(second) })
	time.Sleep(time.Duration(r.Int64N(int64(3 * time.Second))))
	tr.start(first)
	stopping.Wait()
	tr.start(second)
}

func (tr *traffic) stopNode(r *rand.Rand) {
	if m := tr.oneIn(r, nodeServing); m != nil && len(tr.up()) > 2 {
		tr.stop(m)
	}
}

// joinNode starts a node with an empty disk, in place of a node that has left.
func (tr *traffic) joinNode(r *rand.Rand) {
	if tr.oneIn(r, nodeStopped) == nil {
		tr.stopNode(r)
	}
	m := tr.oneIn(r, nodeStopped)
	if m == nil || m.index < tr.seeds() { // a seed keeps its disk, so that the table cannot be lost
		return
	}
	tr.startWithEmptyDisk(m)
}

func (tr *traffic) startWithEmptyDisk(m *machine) {
	tr.emptyDisk(m)
	tr.start(m)
}

func (tr *traffic) emptyDisk(m *machine) {
	m.dir = filepath.Join(tr.dir, fmt.Sprintf("%s.new%d", m.name, m.starts))
	tr.log.logf("%s gets an empty disk", m.name)
}

// crashNode ends a node's process. In a healthy mesh, the node may return at once without its data, as a container does.
func (tr *traffic) crashNode(r *rand.Rand) {
	m := tr.oneIn(r, nodeServing)
	if m == nil {
		return
	}
	isReplaced := r.IntN(3) == 0 && m.index >= tr.seeds() && tr.wasHealthy(time.Now(), time.Now())
	tr.crash(m, r.IntN(2) == 0)
	if isReplaced {
		tr.startWithEmptyDisk(m)
	}
}

func (tr *traffic) loseMachine(r *rand.Rand) {
	if m := tr.oneIn(r, nodeServing); m != nil {
		tr.crash(m, true)
	}
}

func (tr *traffic) killProcess(r *rand.Rand) {
	if m := tr.oneIn(r, nodeServing); m != nil {
		tr.crash(m, false)
	}
}

// pauseNode holds back all traffic of a node for up to 20 s. The node's timers keep running, because the goroutines
// of one node cannot be stopped.
func (tr *traffic) pauseNode(r *rand.Rand) {
	m := tr.oneIn(r, nodeServing)
	if m == nil {
		return
	}
	tr.log.logf("%s is paused", m.name)
	tr.change(func(t *truth) { t.nodes[m.index] = nodePaused })
	tr.pass(time.Duration(r.Int64N(int64(20 * time.Second))))
	tr.log.logf("%s continues", m.name)
	tr.change(func(t *truth) { t.nodes[m.index] = nodeServing })
}

func (tr *traffic) isolateNode(r *rand.Rand) {
	if m := tr.oneIn(r, nodeServing); m != nil {
		tr.log.logf("%s is cut off from the other nodes", m.name)
		tr.change(func(t *truth) { t.isolated[m.index] = true })
	}
}

// oneRegion returns the region of a random node, so larger regions are drawn more often.
func (tr *traffic) oneRegion(r *rand.Rand) int {
	return tr.shape.nodes[r.IntN(len(tr.shape.nodes))].region
}

// cutOffRegion drops all traffic between one region and the others. The region's nodes keep serving their clients.
func (tr *traffic) cutOffRegion(r *rand.Rand) {
	lost := tr.oneRegion(r)
	for other := range tr.shape.regions {
		tr.cutRegions(lost, other)
	}
}

func (tr *traffic) cutBetweenRegions(r *rand.Rand) {
	tr.cutRegions(tr.oneRegion(r), r.IntN(len(tr.shape.regions)))
}

func (tr *traffic) cutRegions(a, b int) {
	if a == b {
		return
	}
	tr.log.logf("%s and %s are cut off from each other", tr.shape.regions[a], tr.shape.regions[b])
	tr.change(func(t *truth) {
		t.cuts[[2]int{a, b}] = true
		t.cuts[[2]int{b, a}] = true
	})
}

// crashRegion kills all nodes of a region, unless it is the only region.
func (tr *traffic) crashRegion(r *rand.Rand) {
	lost, powerOff := tr.oneRegion(r), r.IntN(2) == 0
	for _, m := range tr.up() {
		if tr.shape.nodes[m.index].region == lost && len(tr.shape.regions) > 1 {
			tr.crash(m, powerOff)
		}
	}
}

// spoilDatagrams loses up to a fifth of the datagrams, or makes them up to 600 ms late, or both.
func (tr *traffic) spoilDatagrams(r *rand.Rand) {
	loss := 0.2 * r.Float64()
	lateness := time.Duration(r.Int64N(int64(600 * time.Millisecond)))
	switch r.IntN(3) {
	case 0:
		loss = 0
	case 1:
		lateness = 0
	}
	tr.log.logf("%.0f %% of the datagrams are lost, and the others are up to %v late", 100*loss, lateness)
	tr.change(func(t *truth) {
		t.loss = loss
		t.lateness = lateness
	})
}

func drawServerFault(r *rand.Rand) serverState {
	return []serverState{serverRefusing, serverRefusing, serverFailing, serverHung}[r.IntN(4)]
}

func (tr *traffic) breakServer(r *rand.Rand) {
	tr.servers[r.IntN(len(tr.servers))].become(drawServerFault(r))
}

func (tr *traffic) breakServersOfRegion(r *rand.Rand) {
	region, fault := tr.shape.servers[r.IntN(len(tr.servers))].region, drawServerFault(r)
	for _, s := range tr.servers {
		if s.region == region {
			s.become(fault)
		}
	}
}

// repair ends the faults of the network, those of the nodes, those of the servers, or all of them.
func (tr *traffic) repair(r *rand.Rand) {
	all := r.IntN(2) == 0
	part := r.IntN(3)
	if all || part == 0 {
		tr.repairNetwork()
	}
	for _, m := range tr.machines {
		if m.process == nil && (all || part == 1) {
			tr.start(m)
		}
	}
	for _, s := range tr.servers {
		if all || part == 2 {
			s.become(serverHealthy)
		}
	}
}

func (tr *traffic) repairNetwork() {
	tr.log.logf("the network is repaired")
	tr.change(func(t *truth) {
		clear(t.cuts)
		clear(t.isolated)
		t.loss = 0
		t.lateness = 0
	})
}

// repairAll ends all faults. Nodes that have left in good order stay away.
func (tr *traffic) repairAll() {
	tr.repairNetwork()
	for node, state := range tr.model.now().nodes {
		if state == nodeCrashed {
			tr.start(tr.machines[node])
		}
	}
	for _, s := range tr.servers {
		s.become(serverHealthy)
	}
}

// rollOut begins a canary rollout of a new route, which serves half of the requests from the table on trial. If a
// rollout is running, it is promoted or stopped instead. A node may refuse each of these during a fault.
func (tr *traffic) rollOut(r *rand.Rand) {
	m := tr.oneIn(r, nodeServing)
	if m == nil {
		return
	}
	ctx, cancel := tr.ask()
	defer cancel()
	trials, err := m.process.client.Trials(ctx)
	what := "begins"
	switch {
	case err != nil:
	case trials.Running == nil:
		route := routetable.Route{
			Name: "canary", Match: []routetable.Match{{Path: "/canary"}},
			Respond: &routetable.Respond{Status: 200, Body: fmt.Sprint(r.Uint64())},
		}
		options := api.ApplyOptions{Trial: &api.TrialOptions{Steps: "50%", By: "request"}}
		err = tr.applyAt(m, &routetable.Spec{Routes: []routetable.Route{route}}, options)
	case r.IntN(2) == 0:
		what = "promotes"
		_, err = m.process.client.PromoteTrial(ctx)
	default:
		what = "stops"
		_, err = m.process.client.StopTrial(ctx)
	}
	tr.log.logf("%s %s a canary rollout (error: %v)", m.name, what, err)
}
