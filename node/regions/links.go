package regions

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/routetable"
)

// This file finds the regions that could not take over in an outage, so that a closed port is found before a failover
// needs it. It asks the data plane's link monitor about a few gateways of each region.

const (
	interval = 30 * time.Second
	timeout  = 3 * time.Second // enough for a handshake with a gateway far away
	maxTried = 3               // per region; one that answers is enough
)

// LinkedNode is a live node.
type LinkedNode struct {
	Name   string
	Region string
	Link   string // address of its mesh link; empty if it has none
}

// LinksConfig says what to test.
type LinksConfig struct {
	Region  string // the region of this node
	Enabled bool   // this node has a mesh link
	Nodes   func() []LinkedNode
	Table   func() *routetable.Table

	// SetRegions returns the regions that an endpoint set has addresses in.
	SetRegions func(set string) []string

	// Check returns why the link of a node is unreachable, or nil.
	Check func(ctx context.Context, node, addr string) error
}

// Links are the links of a node to the regions that may take over its requests.
type Links struct {
	cfg    LinksConfig
	log    zerolog.Logger
	closed atomic.Pointer[map[string]doctor.ClosedRegion] // result of the last test
}

// NewLinks returns links that Run tests.
func NewLinks(cfg LinksConfig, log zerolog.Logger) *Links {
	return &Links{cfg: cfg, log: log}
}

// Run tests the links until ctx ends.
func (l *Links) Run(ctx context.Context) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for first := time.After(2 * time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case <-first:
		case <-tick.C:
		}
		closed := l.test(ctx)
		if ctx.Err() != nil {
			return
		}
		for region, c := range closed {
			l.log.Warn().
				Str("to", region).
				Str("reason", c.Reason).
				Msg("another region could not take over in an outage")
		}
		l.closed.Store(&closed)
	}
}

// test tests the links to all regions that may take over.
func (l *Links) test(ctx context.Context) map[string]doctor.ClosedRegion {
	var mu sync.Mutex
	var wg sync.WaitGroup
	closed := map[string]doctor.ClosedRegion{}
	for _, region := range l.failoverRegions() {
		links, _ := l.linksTo(region)
		if !l.cfg.Enabled || len(links) == 0 {
			continue // Closed reports this without a test
		}
		wg.Go(func() {
			if c := l.testRegion(ctx, region, links); c.Reason != "" {
				mu.Lock()
				defer mu.Unlock()
				closed[region] = c
			}
		})
	}
	wg.Wait()
	return closed
}

// failoverRegions returns the other regions that have endpoints behind gateways.
func (l *Links) failoverRegions() (regions []string) {
	for _, service := range l.cfg.Table().CompiledUpstreams() {
		if !service.Failover || service.Direct {
			continue
		}
		for _, e := range service.Endpoints {
			found := []string{e.Region}
			if e.Set && e.Region == "" {
				found = l.cfg.SetRegions(e.Host)
			}
			for _, region := range found {
				if region != "" && region != l.cfg.Region && !slices.Contains(regions, region) {
					regions = append(regions, region)
				}
			}
		}
	}
	slices.Sort(regions)
	return regions
}

// linksTo returns the mesh links of a few live nodes of a region by node name, and the
// number of live nodes there.
func (l *Links) linksTo(region string) (links map[string]string, live int) {
	links = map[string]string{}
	for _, node := range l.cfg.Nodes() {
		if node.Region != region {
			continue
		}
		live++
		if node.Link != "" && len(links) < maxTried {
			links[node.Name] = node.Link
		}
	}
	return links, live
}

// Closed returns the regions that cannot take over, and why. Regions without a live
// node are not included, because other findings report them.
func (l *Links) Closed() (all []doctor.ClosedRegion) {
	const remedy = "; give every node --mesh-ca, --mesh-cert and --mesh-key, or the upstreams failover: {via: direct}"
	for _, region := range l.failoverRegions() {
		links, live := l.linksTo(region)
		switch tested := l.closed.Load(); {
		case live == 0:
		case !l.cfg.Enabled:
			all = append(all, doctor.ClosedRegion{
				Region: region,
				Reason: "nodes here have no mesh certificates, so no link leads there" + remedy,
			})
		case len(links) == 0:
			all = append(all, doctor.ClosedRegion{Region: region, Reason: "no node there has a mesh link" + remedy})
		case tested != nil && (*tested)[region].Reason != "":
			all = append(all, (*tested)[region])
		}
	}
	return all
}

// testRegion tries a few nodes of a region. The result has a reason if none could be reached.
func (l *Links) testRegion(ctx context.Context, region string, links map[string]string) doctor.ClosedRegion {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type result struct {
		addr string
		err  error
	}
	results := make(chan result, len(links))
	for name, addr := range links {
		go func() { results <- result{addr, l.cfg.Check(ctx, name, addr)} }()
	}
	var failed result
	open := false
	for range links { // wait for all, so that no goroutine is left
		if r := <-results; r.err != nil {
			failed = r
		} else {
			open = true
		}
	}
	if open {
		return doctor.ClosedRegion{}
	}
	if op, ok := errors.AsType[*net.OpError](failed.err); ok && op.Op == "dial" {
		failed.err = op.Err // without the address, which the reason has already
	}
	host, _, _ := net.SplitHostPort(failed.addr)
	return doctor.ClosedRegion{
		Region: region,
		Host:   host,
		Reason: fmt.Sprintf("the mesh link at %s does not open: %v", failed.addr, failed.err),
	}
}

// NoFailoverReason returns why no other region can take over the requests of an upstream;
// empty if one can.
func NoFailoverReason(regions []string, closed []doctor.ClosedRegion) (why string) {
	for _, region := range regions {
		i := slices.IndexFunc(closed, func(c doctor.ClosedRegion) bool { return c.Region == region })
		if i < 0 {
			return ""
		}
		why = cmp.Or(why, closed[i].Reason)
	}
	return why
}
