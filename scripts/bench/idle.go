//go:build linux

package main

import (
	"bufio"
	"fmt"
	"net"
	"time"
)

// idleClients are connections that do one request each and then nothing.
type idleClients struct {
	name       string
	n, rounds  int
	tls, http2 bool
}

const (
	mostIdle       = 9500 // HAProxy has two descriptors for each, and 20,000 are common
	idleHandshakes = 3000
	settled        = 5 * time.Second // the wait until a process has released its temporary memory
)

func allIdleClients() []idleClients {
	return []idleClients{
		{name: "HTTP/1.1", n: mostIdle, rounds: 3}, // some MiB of garbage change this figure by half
		{name: "HTTP/2 in clear", n: mostIdle, rounds: 1, http2: true},
		{name: "HTTP/1.1 over TLS", n: idleHandshakes, rounds: 1, tls: true},
		{name: "HTTP/2 over TLS", n: idleHandshakes, rounds: 1, tls: true, http2: true},
	}
}

// memoryWith is the memory of a process before and with its clients, in KiB. pair is a certificate. Before them one client
// sends as many requests as all of them will: what a proxy keeps of each request is not the memory of a connection.
func (b *bench) memoryWith(i int, p *peer, clients idleClients, pair string) (before, after float64, err error) {
	defer b.stopAll()
	if clients.tls {
		p = p.variant(p.name, func(s *setup) { s.Certificate = pair })
	}
	run, err := b.launch(p, i, true, 1)
	if err != nil {
		return 0, 0, err
	}
	first, err := clients.connect(run, &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1)}, clients.n)
	if err != nil {
		return 0, 0, fmt.Errorf("the first client: %w", err)
	}
	_ = first.Close()
	time.Sleep(settled)
	before = run.memory()
	for k := range clients.n {
		// One address may not have enough ports.
		c, err := clients.connect(run, &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+k%8))}, 1)
		if err != nil {
			return 0, 0, fmt.Errorf("client %d: %w", k, err)
		}
		defer func() { _ = c.Close() }()
	}
	time.Sleep(settled)
	return before, run.memory(), nil
}

// connect opens a connection from an address, and sends so many requests over it.
func (clients idleClients) connect(to *process, from net.Addr, requests int) (net.Conn, error) {
	p := to.plan("1k")
	if clients.http2 {
		if !clients.tls {
			p.Addr = to.setup.HTTP2
		}
		c, err := newHTTP2Client(p.Addr, from, clients.tls)
		if err != nil {
			return nil, err
		}
		return c.conn, repeat(requests, func() error { return c.get(p.Host, p.Path) })
	}
	c, err := dial(p.Addr, from, clients.tls, "http/1.1")
	if err != nil {
		return nil, err
	}
	r := bufio.NewReader(c)
	return c, repeat(requests, func() error {
		_, _, err := ask(c, r, p.request())
		return err
	})
}

func repeat(times int, f func() error) (err error) {
	for i := 0; i < times && err == nil; i++ {
		err = f()
	}
	return err
}
