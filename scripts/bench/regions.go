//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// regions compares a request through another region with two hops of nginx. Both use TLS 1.3 with client certificates
// between the hops. The first process of each cluster gets the requests.
func (b *bench) regions() error {
	if b.meshgw() == nil {
		return nil // meshgw is needed to create the certificates
	}
	var all []contender
	for i, p := range b.peers {
		start := b.twoRegions
		if p.name == "nginx" {
			start = b.twoNginxHops
		} else if !p.isMeshgw() {
			continue
		}
		hops, err := start(p, 10*i)
		if err == nil {
			err = hops[0].serves()
		}
		if err != nil {
			return fmt.Errorf("%s: %w", p.name, err)
		}
		all = append(all, contender{p.name, hops})
	}
	b.comparisonTable("a request through another region, both hops on one core", namesOf(all))
	for _, size := range []struct{ body, title string }{{"1k", "1 KiB"}, {"64k", "64 KiB"}} {
		got, err := b.cpuPerRequest(all, func(hops cluster, seconds int) (loadRun, error) {
			return b.load(hops[0], way{body: size.body, conns: 32}, "", seconds)
		})
		if err != nil {
			return err
		}
		comparisonRow("CPU µs of both hops per request, "+size.title, got, "cpu", namesOf(all))
		b.results.add("Through another region, "+size.title, "µs of CPU time per request", got, namesOf(all))
	}
	return b.regionLatency(all)
}

// regionLatency prints the latency of both hops and the upstream, at a rate that leaves the core mostly idle.
func (b *bench) regionLatency(all []contender) error {
	const rate, warm = 1000, 500 * time.Millisecond
	got := samples{}
	for range b.rounds {
		for _, c := range all {
			found, err := b.openLoad(c.cluster[0], rate, warm+time.Duration(b.seconds)*time.Second, warm, nil)
			if err != nil {
				return err
			}
			got.add(c.name, "p50", found.P50)
			got.add(c.name, "p99", found.P99)
			got.add(c.name, "bad", float64(found.Failed))
		}
	}
	comparisonRow("median latency at 1,000 requests/s, ms", got, "p50", namesOf(all))
	comparisonRow("p99 latency at 1,000 requests/s, ms", got, "p99", namesOf(all))
	return nil
}

// A hop has the certificate of a node, and the address of the link in the far region.
type hop struct{ CA, Cert, Key, Link, FarName string }

// newHops creates the certificates of two nodes with the numbers first and first+1.
func (b *bench) newHops(first int) (near, far hop, err error) {
	dir, err := os.MkdirTemp(b.dir, "certificates-")
	if err != nil {
		return near, far, err
	}
	program, err := exec.LookPath(b.meshgw().binary)
	if err == nil {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return near, far, err
	}
	nearName := fmt.Sprint("n", first)
	farName := fmt.Sprint("n", first+1)
	for _, args := range [][]string{{"cert", "ca"}, {"cert", "node", nearName}, {"cert", "node", farName}} {
		cmd := exec.CommandContext(b.ctx, program, args...)
		cmd.Dir = dir
		if text, err := cmd.CombinedOutput(); err != nil {
			return near, far, fmt.Errorf("meshgw %v: %w: %s", args, err, text)
		}
	}
	of := func(node string) hop {
		base := filepath.Join(dir, node)
		link := loopback(firstLinkPort + first + 1)
		return hop{CA: dir + "/mesh-ca.pem", Cert: base + ".pem", Key: base + "-key.pem", Link: link, FarName: farName}
	}
	return of(nearName), of(farName), nil
}

func (b *bench) twoRegions(p *peer, first int) (cluster, error) {
	near, far, err := b.newHops(first)
	if err != nil {
		return nil, err
	}
	upstreams, err := b.upstreams(1)
	if err != nil {
		return nil, err
	}
	flags := func(region, link string, h hop) []string {
		return []string{
			"--region", region, "--mesh", link, "--mesh-ca", h.CA, "--mesh-cert", h.Cert, "--mesh-key", h.Key,
		}
	}
	const routes = "upstreams: [{name: up, endpoints: [{url: 'http://%s', region: far}]}]\n" +
		"routes: [{name: all, upstream: up}]"
	nearFlags := flags("near", loopback(firstLinkPort+first), near)
	return b.startMesh(p, first, fmt.Sprintf(routes, upstreams[0]), nearFlags, flags("far", far.Link, far))
}

func (b *bench) twoNginxHops(p *peer, first int) (hops cluster, err error) {
	near, far, err := b.newHops(first)
	if err != nil {
		return nil, err
	}
	for i, h := range []hop{near, far} {
		s, err := b.newSetup(first + i)
		if err != nil {
			return nil, err
		}
		if h == far {
			s.Listen = h.Link
		}
		proxy, err := b.startNginx(p, s, "hop-nginx.conf", h)
		if err != nil {
			return nil, err
		}
		hops = append(hops, proxy)
	}
	return hops, nil
}
