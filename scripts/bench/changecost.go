//go:build linux

package main

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/meshgw/meshgw/api"
)

// changeCostSize is the number of routes, or of endpoint sets.
const changeCostSize = 10_000

// A change is made so many times for one sample, because a garbage collection can cost more than the change.
type change struct {
	title string
	times int
	do    func() error
}

// changeCost measures the CPU time of small changes in a mesh of two nodes, for each build of meshgw.
func (b *bench) changeCost() error {
	if err := b.costOfChanges("routes", b.routeEdits); err != nil {
		return err
	}
	return b.costOfChanges("endpoint sets", b.setEdits)
}

// costOfChanges prints the table of the changes that start returns. The builds run one after the other, because
// the idle work of a large mesh would disturb the other mesh.
func (b *bench) costOfChanges(what string, start func(*peer) (cluster, []change, error)) error {
	got := samples{}
	var builds []string
	var rows []string
	for _, p := range b.peers {
		if !p.isMeshgw() {
			continue
		}
		builds = append(builds, p.name)
		nodes, changes, err := start(p)
		if err == nil {
			rows, err = b.sampleChanges(p.name, nodes, changes, got)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		b.stopAll()
	}
	b.comparisonTable("changes among 10,000 "+what, builds)
	for _, title := range rows {
		comparisonRow(title, got, title, builds)
	}
	return nil
}

// sampleChanges adds the costs of the changes to got, and returns the names of their columns.
func (b *bench) sampleChanges(
	build string, nodes cluster, changes []change, got samples,
) (columns []string, err error) {
	const idleColumn, memoryColumn = "idle: % of a core", "idle: MiB"
	time.Sleep(2 * settleTime)
	idle := idleShares(nodes, 10*time.Second) // the longest period of a node's routine work
	got.add(build, idleColumn, 100*idle[1])
	got.add(build, memoryColumn, nodes[1].memory()/1024)
	for _, c := range changes {
		titles := []string{c.title + ": CPU ms of the receiving node", c.title + ": CPU ms of the other node"}
		columns = append(columns, titles...)
		for range b.rounds {
			used, err := cpuOf(nodes, idle, c.repeat)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.title, err)
			}
			for i, title := range titles {
				got.add(build, title, used[i]/float64(c.times))
			}
		}
	}
	return append(columns, idleColumn, memoryColumn), nil
}

// repeat makes the changes so far apart that a node handles and saves each of them alone.
func (c change) repeat() error {
	for i := range c.times {
		if i > 0 {
			time.Sleep(1200 * time.Millisecond)
		}
		if err := c.do(); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) routeEdits(p *peer) (cluster, []change, error) {
	const controller = "bench"
	nodes, err := b.startMesh(p, 0, "routes:\n"+probeRoute("0"), nil, nil)
	if err != nil {
		return nil, nil, err
	}
	objects := newLargeTable(changeCostSize, nodes[0].setup.Upstreams[0])
	whole := objects.yaml()
	newProbe := func() string { return probeRoute(strconv.FormatInt(time.Now().UnixNano(), 10)) }
	asController := api.ApplyOptions{Source: controller, Force: true}
	deleteRoute := func() error {
		objects.routes = objects.routes[:len(objects.routes)-1]
		last := len(objects.routes)
		partial := asController
		partial.Partial = true
		partial.Delete = fmt.Sprintf("route/r%d-%d", last/10, last%10)
		err := b.apply(nodes, "{}", partial)
		if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusBadRequest {
			return b.apply(nodes, objects.json(), asController) // controllers do the same for an older node
		}
		return err
	}
	applyOne := func() error { return b.apply(nodes, "routes:\n"+newProbe(), api.ApplyOptions{}) }
	applyWhole := func() error { return b.apply(nodes, whole+newProbe(), api.ApplyOptions{Prune: true}) }
	return nodes, []change{
		{"one route", 3, applyOne},
		{"the whole file with --prune", 1, applyWhole},
		{"a controller deletes one route", 3, deleteRoute},
	}, b.apply(nodes, objects.json(), asController)
}

// setEdits gives each set three addresses, an upstream and a route, like a Kubernetes Service.
func (b *bench) setEdits(p *peer) (cluster, []change, error) {
	nodes, err := b.startMesh(p, 0, "routes:\n"+probeRoute("0"), nil, nil)
	if err != nil {
		return nil, nil, err
	}
	addresses, err := b.upstreams(4)
	if err != nil {
		return nil, nil, err
	}
	put := func(set int, addresses []string) error {
		request := api.EndpointSetRequest{Name: fmt.Sprint("s", set), Addresses: addresses}
		_, err := nodes[0].admin.PutEndpointSet(b.ctx, request)
		return err
	}
	const upstream = `{"name": "s%d", "endpoints": ["set+http://s%[1]d"]}`
	const route = `{"name": "s%d", "hosts": ["s%[1]d.example.com"], "upstream": "s%[1]d"}`
	var objects largeTable
	var writers errgroup.Group
	writers.SetLimit(32) // concurrent changes share one write to disk
	for i := range changeCostSize {
		objects.upstreams = append(objects.upstreams, fmt.Sprintf(upstream, i))
		objects.routes = append(objects.routes, fmt.Sprintf(route, i))
		writers.Go(func() error { return put(i, addresses[:3]) })
	}
	if err := writers.Wait(); err != nil {
		return nil, nil, err
	}
	changes := 0
	moveSet := func() error {
		changes++
		return put(0, addresses[changes%2:][:3])
	}
	err = b.apply(nodes, objects.json(), api.ApplyOptions{Force: true})
	return nodes, []change{{"one endpoint set", 3, moveSet}}, err
}
