//go:build linux

package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"
)

// busyNodes are those whose mesh the subject joins: all have the same routes, and
// each serves busyRate requests/s under the same limit, so that weights, loads
// and leases are in the news all the time.
const (
	busyNodes = 9
	busyRate  = 50
)

// Where the first of these nodes listens.
const seedAddr = "127.0.0.1:8340"

// otherNodes starts them on the load's core.
func (b *bench) otherNodes(p *peer) (all []*process, err error) {
	upstreams, err := b.upstreams(1)
	if err != nil {
		return nil, err
	}
	for i := range busyNodes {
		node := fmt.Sprint("busy-", i)
		s := &setup{
			Features:  true,
			Upstreams: upstreams,
			Dir:       filepath.Join(b.dir, node),
			Node:      node,
			Listen:    fmt.Sprintf("127.0.0.1:%d", 8360+i),
			Admin:     fmt.Sprintf("127.0.0.1:%d", 8320+i),
			Bind:      fmt.Sprintf("127.0.0.1:%d", 8340+i),
			Join:      seedAddr,
		}
		s.routes(200)
		run, err := b.serve(p, s, loadCore)
		if err != nil {
			return nil, err
		}
		all = append(all, run)
	}
	return all, nil
}

// busy measures what it costs to be a member of a mesh of ten nodes that work. A
// node alone runs beside the same nine, so that the load's core is as full. What a
// core could do is not asked, since the other nine share the load's: at the same
// rate for both, what more of its core the member uses is what it could do less.
func (b *bench) busy(p *peer) error {
	others, err := b.otherNodes(p)
	if err != nil {
		return err
	}
	for _, run := range others {
		load := run.plan("1k")
		load.Rate = busyRate
		load.Conns = 2
		load.Length = time.Hour
		if _, err := b.start(loadCore, b.part("open", load)...); err != nil {
			return err
		}
	}
	subjects := []*peer{
		p.variant("alone", nil),
		p.variant("in a mesh of ten busy nodes", func(s *setup) { s.Join = seedAddr }),
	}
	return b.latencyOf(subjects, 1000) // a higher rate would saturate the load generator's core
}

// meshgw is the peer of that name; nil where it is not to be measured.
func (b *bench) meshgw() *peer {
	at := slices.IndexFunc(b.peers, func(p *peer) bool { return p.name == "meshgw" })
	if at < 0 {
		return nil
	}
	return b.peers[at]
}

// ofMeshgw is a measurement of meshgw alone, which is left out where meshgw is.
func (b *bench) ofMeshgw(measure func(meshgw *peer) error) func() error {
	return func() error {
		if meshgw := b.meshgw(); meshgw != nil {
			return measure(meshgw)
		}
		return nil
	}
}

// variant is p as another subject.
func (p *peer) variant(name string, vary func(*setup)) *peer {
	other := *p
	other.name = name
	other.vary = vary
	return &other
}
