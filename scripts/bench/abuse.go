//go:build linux

package main

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// attackCase is what one client does over HTTP/2 for as long as it is let.
type attackCase struct {
	name   string
	does   func(*attacker) error // over one connection; an error = it was closed
	once   bool                  // if false, the attacker reconnects when its connection is closed
	packed bool                  // many frames in a packet
	alone  bool                  // the traffic goes to a server that discards it, to measure the attacker's cost
}

// attackCases are in the order in which they leave least to those that follow:
// proxies that open a connection upstream for each stream run out of ports.
func attackCases() []attackCase {
	return []attackCase{
		{name: "nothing"},
		{name: "100 answers of 64 KiB, window never opened", does: (*attacker).window},
		{name: "fields over the limit", does: (*attacker).fields},
		{name: "20,000 streams, each reset at once", does: (*attacker).resets, once: true},
		{name: "again and again, to nobody", does: (*attacker).resets, packed: true, alone: true},
		{name: "again and again, over new connections", does: (*attacker).resets},
		{name: "again and again, many frames in a packet", does: (*attacker).resets, packed: true},
	}
}

// abuse measures what others feel of a client that abuses HTTP/2.
func (b *bench) abuse() error {
	const rate, length = 1000, 5 * time.Second
	upstreams, err := b.upstreams(len(b.peers))
	if err != nil {
		return err
	}
	var subjects []*process
	var got []samples
	for i, p := range b.peers {
		withOwn := p.variant(p.name, func(s *setup) { s.Upstreams = upstreams[i : i+1] })
		run, err := b.launch(withOwn, i, false, 1)
		if err != nil {
			return err
		}
		subjects = append(subjects, run)
		got = append(got, samples{})
	}
	for _, a := range attackCases() {
		err := b.inTurn(subjects, func(i int) error { return b.beside(subjects[i], a, got[i], rate, length) })
		if err != nil {
			return fmt.Errorf("%s: %w", a.name, err)
		}
	}
	for i, p := range b.peers {
		title := fmt.Sprintf(
			"%s: %d requests/s of others beside one client that abuses HTTP/2, %d rounds of %v",
			p.name,
			rate,
			b.rounds,
			length,
		)
		table(title,
			"it does", "p99 of others, ms", "to nothing", "failed",
			"memory more, MiB", "its connections that were closed")
		for _, a := range attackCases() {
			median := func(column string) float64 { return got[i].median(a.name, column) }
			ratio := got[i].ratio(a.name, "p99", "nothing")
			rowf(
				"%s | %.2f | %s | %.0f | %.1f | %.0f",
				a.name,
				median("p99"),
				ratio,
				median("failed"),
				median("more"),
				median("closed"),
			)
		}
	}
	return nil
}

// beside loads run while an assault lasts.
func (b *bench) beside(run *process, a attackCase, got samples, rate float64, length time.Duration) error {
	before := run.memory()
	var found loaded
	others := func() (err error) {
		found, err = b.openLoad(run, rate, length, time.Second, nil)
		got.add(a.name, "more", (run.memory()-before)/1024)
		return err
	}
	closed := 0
	err := error(nil)
	if a.does == nil {
		err = others()
	} else {
		assault := b.part("attack", plan{Addr: run.setup.HTTP2, Attack: a.name, Length: length + time.Second})
		err = b.client(append([]string{"nice", "-n", "19"}, assault...), &closed, others)
	}
	if err != nil {
		return err
	}
	got.add(a.name, "closed", float64(closed))
	got.add(a.name, "p99", found.P99)
	got.add(a.name, "failed", float64(found.Failed))
	return nil
}

// attack is the client that abuses HTTP/2. It finds how many of its connections were closed.
func attack(p plan) error {
	at := slices.IndexFunc(attackCases(), func(a attackCase) bool { return a.name == p.Attack })
	does := attackCases()[at]
	addr := p.Addr
	until := time.Now().Add(p.Length)
	if does.alone {
		var err error
		if addr, err = discardServer(); err != nil {
			return err
		}
	}
	closed := 0
	for time.Now().Before(until) {
		a, err := newAttacker(addr, until, does.packed)
		if err == nil {
			err = does.does(a)
			_ = a.conn.Close()
		}
		if err != nil {
			closed++
		}
		if does.once {
			break
		}
	}
	return tell(closed)
}

// discardServer is the address of what takes whatever is sent to it.
func discardServer() (addr string, err error) {
	ln, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go func() { _, _ = io.Copy(io.Discard, c) }()
		}
	}()
	return ln.Addr().String(), nil
}

// attacker is one connection of its.
type attacker struct {
	*http2Client
	packed bool // see attackCase
	until  time.Time
	ended  chan struct{} // by the other side
}

func newAttacker(addr string, until time.Time, packed bool) (*attacker, error) {
	c, err := newHTTP2Client(addr, nil, false)
	if err != nil {
		return nil, err
	}
	c.encoder.SetMaxDynamicTableSize(0) // fields are sent in full each time
	a := &attacker{http2Client: c, packed: packed, until: until, ended: make(chan struct{})}
	go func() {
		defer close(a.ended)
		_, _ = io.Copy(io.Discard, c.conn)
	}()
	return a, nil
}

// await waits for the other side to close the connection.
func (a *attacker) await() error {
	select {
	case <-a.ended:
		return io.EOF
	case <-time.After(time.Until(a.until)):
		return nil
	}
}

// sends ends the writing of a frame. Unless many go into a packet, it leaves at once.
func (a *attacker) sends(err error) error {
	if err != nil || a.packed {
		return err
	}
	return a.out.Flush()
}

func (a *attacker) asks(path string, more ...hpack.HeaderField) (stream uint32, err error) {
	stream, err = a.ask("localhost", path, more...)
	return stream, a.sends(err)
}

func (a *attacker) resets() error {
	for range 20_000 {
		stream, err := a.asks("/1k")
		if err == nil {
			err = a.sends(a.framer.WriteRSTStream(stream, http2.ErrCodeCancel))
		}
		if err != nil || time.Now().After(a.until) {
			return err
		}
	}
	if err := a.out.Flush(); err != nil {
		return err
	}
	return a.await()
}

func (a *attacker) window() error {
	if err := a.sends(a.framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})); err != nil {
		return err
	}
	for range 100 {
		if _, err := a.asks("/64k"); err != nil {
			return err
		}
	}
	return a.await()
}

// fields asks with 12 KiB of fields, of which there are more than are allowed.
func (a *attacker) fields() error {
	var many []hpack.HeaderField
	for i := range 150 {
		many = append(many, hpack.HeaderField{Name: fmt.Sprintf("x-%d", i), Value: strings.Repeat("~", 60)})
	}
	for time.Now().Before(a.until) {
		if _, err := a.asks("/1k", many...); err != nil {
			return err
		}
		time.Sleep(time.Millisecond)
	}
	return nil
}
