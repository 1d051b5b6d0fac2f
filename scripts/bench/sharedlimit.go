//go:build linux

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// limitNodes is how many proxies share a limit. They come first in a cluster, before Redis.
const limitNodes = 3

// A rateLimit applies to the paths below /NAME, for each value of the header x-key. Its burst is Requests.
type rateLimit struct {
	Name     string
	Requests int
	Unit     string // s, m or h
}

// The limits of the measurements of accuracy.
const (
	steadyRequests = 20 // a second
	burstRequests  = 10 // a minute
)

func rateLimits() []rateLimit {
	return []rateLimit{
		{"busy", 1_000_000, "s"},
		{"second", 100, "s"},
		{"minute", 100, "m"},
		{"hour", 5000, "h"},
		{"steady", steadyRequests, "s"},
		{"burst", burstRequests, "m"},
	}
}

// A limitSystem is a way to share the rateLimits between proxies.
type limitSystem struct {
	name     string
	start    func(first int) (cluster, error) // first is the number of its first process
	hasRedis bool
}

// failoverTraefik is Traefik with a workaround for the loss of Redis, which its template describes.
const failoverTraefik = "traefik with redis and failover"

func (b *bench) limitSystems() (all []limitSystem) {
	for _, p := range b.withRivals() {
		switch {
		case p.isMeshgw():
			start := func(first int) (cluster, error) { return b.limitingMesh(p, first) }
			all = append(all, limitSystem{name: p.name, start: start})
		case p.name == "haproxy":
			start := func(first int) (cluster, error) { return b.limitingHAProxies(p, first) }
			all = append(all, limitSystem{name: "haproxy with peers", start: start})
		case p.name == "traefik" && b.redis != "":
			plain := func(first int) (cluster, error) { return b.limitingTraefiks(p, first, false) }
			bypassing := func(first int) (cluster, error) { return b.limitingTraefiks(p, first, true) }
			all = append(all, limitSystem{name: "traefik with redis", start: plain, hasRedis: true})
			all = append(all, limitSystem{name: failoverTraefik, start: bypassing, hasRedis: true})
		}
	}
	return all
}

// ready starts the system, and waits until its proxies serve and have had time to find each other.
func (s limitSystem) ready(first int) (cluster, error) {
	c, err := s.start(first)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.name, err)
	}
	for _, p := range c[:limitNodes] {
		err = errors.Join(err, p.serves())
	}
	time.Sleep(time.Second)
	return c, err
}

func (b *bench) limitingMesh(p *peer, first int) (cluster, error) {
	upstreams, err := b.upstreams(1)
	if err != nil {
		return nil, err
	}
	var limits, routes strings.Builder
	limits.WriteString("limits:\n")
	routes.WriteString("routes:\n- {name: all, upstream: up}\n")
	for _, l := range rateLimits() {
		const limit = "- {name: %s, rate: %d/%s, burst: %[2]d, key: ['header:x-key']}\n"
		fmt.Fprintf(&limits, limit, l.Name, l.Requests, l.Unit)
		fmt.Fprintf(&routes, "- {name: %s, match: [{path_prefix: /%[1]s}], limits: [%[1]s], upstream: up}\n", l.Name)
	}
	file := fmt.Sprintf("upstreams: [{name: up, endpoints: ['http://%s']}]\n", upstreams[0])
	file += limits.String() + routes.String()
	return b.startMesh(p, first, file, make([][]string, limitNodes)...)
}

func (b *bench) limitingHAProxies(p *peer, first int) (all cluster, err error) {
	setups := make([]*setup, limitNodes)
	for i := range setups {
		if setups[i], err = b.newSetup(first + i); err != nil {
			return nil, err
		}
	}
	for _, s := range setups {
		proxy, err := b.startHAProxy(p, s, "limit-haproxy.cfg", map[string]any{"Peers": setups, "Limits": rateLimits()})
		if err != nil {
			return nil, err
		}
		all = append(all, proxy)
	}
	return all, nil
}

// limitingTraefiks starts Traefiks and Redis. With hasFailover, a request bypasses its limit after a response of 500.
func (b *bench) limitingTraefiks(p *peer, first int, hasFailover bool) (all cluster, err error) {
	store, err := b.newSetup(first + limitNodes)
	if err != nil {
		return nil, err
	}
	redis, err := b.startListening(store,
		b.redis, "--bind", "127.0.0.1", "--port", store.Port(), "--save", "", "--dir", store.Dir)
	if err != nil {
		return nil, err
	}
	for i := range limitNodes {
		s, err := b.newSetup(first + i)
		if err != nil {
			return nil, err
		}
		more := map[string]any{"Redis": store.Listen, "Limits": rateLimits(), "Failover": hasFailover}
		path, err := s.render("limit-traefik.yml", more)
		if err != nil {
			return nil, err
		}
		proxy, err := b.startListening(s, append([]string{p.binary}, traefikFlags(s, path)...)...)
		if err != nil {
			return nil, err
		}
		all = append(all, proxy)
	}
	return append(all, redis), nil
}

// sharedLimit compares rate limits that three proxies share.
func (b *bench) sharedLimit() error {
	if err := b.limitCost(); err != nil {
		return err
	}
	b.stopAll()
	return b.limitAccuracy()
}

// limitCost measures the CPU time of all processes, Redis included, while no limit is exceeded.
func (b *bench) limitCost() error {
	var all []contender
	for i, system := range b.limitSystems() {
		if system.name == failoverTraefik {
			continue // this system differs only while Redis is down
		}
		c, err := system.ready(10 * i)
		if err != nil {
			return err
		}
		all = append(all, contender{system.name, c})
	}
	b.comparisonTable("a limit that three nodes share: CPU µs of all processes per request", namesOf(all))
	for _, load := range []struct {
		title, path string
		keys        int
		isInChart   bool
	}{
		{"no limit", "", 1, false},
		{"one busy key", "/busy", 1, false},
		{"100/s, 10,000 keys", "/second", 10_000, true},
		{"100/m, 10,000 keys", "/minute", 10_000, false},
		{"5000/h, 10,000 keys", "/hour", 10_000, true},
	} {
		got, err := b.cpuPerRequest(all, func(c cluster, seconds int) (loadRun, error) {
			return b.loadWithKeys(c[:limitNodes], load.path, load.keys, seconds)
		})
		if err != nil {
			return err
		}
		comparisonRow(load.title, got, "cpu", namesOf(all))
		if load.isInChart {
			b.results.add("A shared limit of "+load.title, "µs of CPU time per request", got, namesOf(all))
		}
	}
	return nil
}

// loadWithKeys loads all proxies at once. Each request has one of so many keys, at random.
func (b *bench) loadWithKeys(proxies cluster, path string, keys, seconds int) (total loadRun, err error) {
	const lua = `function init() math.randomseed(%d) end
function request() return "GET %s/1k HTTP/1.1\r\nHost: localhost\r\nx-key: " .. math.random(%d) .. "\r\n\r\n" end`
	runs := make([]loadRun, len(proxies))
	var loads errgroup.Group
	for i, p := range proxies {
		loads.Go(func() (err error) {
			script := filepath.Join(b.dir, "keys-"+strconv.Itoa(i)+".lua")
			if err := os.WriteFile(script, fmt.Appendf(nil, lua, rand.Int32(), path, keys), 0o600); err != nil {
				return err
			}
			runs[i], err = b.load(p, way{body: "1k", conns: 20}, script, seconds)
			return err
		})
	}
	err = loads.Wait()
	for _, run := range runs {
		total.Requests += run.Requests
		total.Bad += run.Bad
	}
	return total, err
}
