package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/gossip/wire"
	"github.com/meshgw/meshgw/node/health"
	"github.com/meshgw/meshgw/node/members/roster"
)

// crowd plays all nodes but one. A real member, the hub, has what they report.
type crowd struct {
	options
	all     []*played
	reports *roster.Roster
	health  *health.State
	socket  net.PacketConn // has the addresses of all played nodes
	running sync.WaitGroup
	stop    context.CancelFunc
}

// played is a member that exists only in what this program sends.
type played struct {
	name, region string
	ip           net.IP
	health       *health.State
	publishes    bool // the sum of its region
}

const (
	hubAddr    = "127.2.0.1:7946"
	playedPort = 7947
)

func newCrowd(o options) (*crowd, error) {
	c := &crowd{
		options: o,
		reports: roster.New("hub", 1),
		health:  health.New("hub", 1, realHome),
		stop:    func() {},
	}
	names := map[string][]string{realHome: {realName}}
	for i := range o.nodes - 1 {
		p := &played{
			name:   fmt.Sprintf("p%05d", i),
			region: fmt.Sprintf("r%d", i%o.regions),
			ip:     net.IPv4(127, 3, byte(i/250), byte(i%250+1)).To4(),
		}
		id := fmt.Sprintf("%032x", i+1)
		at := p.ip.String()
		own := roster.New(id, 1)
		own.SetSelf(roster.Report{
			Name:       p.name,
			Region:     p.region,
			Weight:     100,
			Build:      "v1.0.0",
			StartedAt:  1,
			Phase:      roster.Serving,
			Capability: roster.CurrentCapability,
			Listen: roster.Listen{
				HTTP:   at + ":8080",
				Admin:  at + ":9901",
				Gossip: at + ":7947",
				RPC:    at + ":7373",
			},
			Listeners: "http",
			Routes:    roster.Routes{Version: 1, Digest: strings.Repeat("ab", 32), AppliedAt: 1},
		})
		p.health = health.New(id, 1, p.region)
		p.health.SetVerdicts(nil)
		if err := errors.Join(merge(c.reports, own), merge(c.health, p.health)); err != nil {
			return nil, err
		}
		names[p.region] = append(names[p.region], p.name)
		c.all = append(c.all, p)
	}
	for _, p := range c.all {
		p.publishes = slices.Contains(failover.Reporters(names[p.region], p.region)[:2], p.name)
	}
	return c, c.publish(1000)
}

func merge(to, from gossip.State) error {
	data, _ := from.Changes(1 << 20)
	return to.Merge(data)
}

// publish has the reporters publish sums.
func (c *crowd) publish(headroom float64) error {
	loads := make([]failover.Load, c.upstreams)
	for i := range loads {
		loads[i] = failover.Load{Upstream: upstreamName(i), Headroom: headroom, Demand: headroom / 2}
	}
	for _, p := range c.all {
		if p.publishes {
			p.health.SetSum(loads)
			if err := merge(c.health, p.health); err != nil {
				return err
			}
		}
	}
	return nil
}

// join has all played nodes join the real one.
func (c *crowd) join(ctx context.Context) error {
	ctx, c.stop = context.WithCancel(ctx)
	config := gossip.Config{Name: "hub", ID: "hub", Region: realHome, Bind: hubAddr, Seeds: []string{realAddr}}
	states := map[string]gossip.State{"nodes": c.reports, "health": c.health}
	hub, err := gossip.New(config, zerolog.Nop())
	if err == nil {
		err = hub.Register(gossip.Handlers{States: states})
	}
	if err == nil {
		err = hub.Listen()
	}
	if err != nil {
		return fmt.Errorf("start the hub: %w", err)
	}
	c.running.Go(func() { _ = hub.Run(ctx) })
	if c.socket, err = net.ListenPacket("udp4", fmt.Sprintf("0.0.0.0:%d", playedPort)); err != nil {
		return fmt.Errorf("listen for all played nodes: %w", err)
	}
	c.running.Go(c.answerProbes)
	for range 2 { // packets may be lost
		for i, p := range c.all {
			if err := c.send(p.alive()); err != nil {
				return err
			}
			if i%20 == 19 {
				time.Sleep(10 * time.Millisecond)
			}
		}
	}
	return nil
}

func (c *crowd) close() {
	c.stop()
	if c.socket != nil {
		_ = c.socket.Close()
	}
	c.running.Wait()
}

func (c *crowd) send(packet []byte) error {
	_, err := c.socket.WriteTo(packet, &net.UDPAddr{IP: net.ParseIP(realAddr), Port: 7946})
	return err
}

// changeLoads changes the sums of all regions every second until ctx ends.
func (c *crowd) changeLoads(ctx context.Context) {
	c.running.Go(func() {
		for headroom := 2000.; ctx.Err() == nil; headroom = 3000 - headroom {
			_ = c.publish(headroom)
			for data, _ := c.health.Changes(1250); data != nil; data, _ = c.health.Changes(1250) {
				_ = c.send(append([]byte{userMessage}, wire.Message{State: "health", Data: data}.Encode()...))
			}
			time.Sleep(time.Second)
		}
	})
}

// Types of memberlist's messages.
const (
	pingMessage     = 0
	ackMessage      = 2
	aliveMessage    = 4
	compoundMessage = 7
	userMessage     = 8
	checksumMessage = 12
	serfTags        = 255
)

func pack(kind byte, v any) []byte {
	var body []byte
	if err := codec.NewEncoderBytes(&body, &codec.MsgpackHandle{}).Encode(v); err != nil {
		panic(err)
	}
	return append([]byte{kind}, body...)
}

// alive is the message that makes p a member.
func (p *played) alive() []byte {
	tags := pack(serfTags, map[string]string{"role": "meshgw", "region": p.region, "pv": "1"})
	return pack(aliveMessage, struct {
		Incarnation uint32
		Node        string
		Addr        []byte
		Port        uint16
		Meta        []byte
		Vsn         []uint8
	}{1, p.name, p.ip, playedPort, tags, []uint8{1, 5, 2, 2, 5, 5}})
}

// answerProbes answers for all played nodes until the socket is closed.
func (c *crowd) answerProbes() {
	b := make([]byte, 1<<16)
	for {
		n, from, err := c.socket.ReadFrom(b)
		if err != nil {
			return
		}
		for _, message := range split(b[:n]) {
			var ping struct{ SeqNo uint32 }
			if len(message) == 0 || message[0] != pingMessage {
				continue
			}
			if codec.NewDecoderBytes(message[1:], &codec.MsgpackHandle{}).Decode(&ping) != nil {
				continue
			}
			_, _ = c.socket.WriteTo(pack(ackMessage, struct {
				SeqNo   uint32
				Payload []byte
			}{ping.SeqNo, nil}), from)
		}
	}
}

// split returns the messages of a packet.
func split(b []byte) (all [][]byte) {
	if len(b) > 5 && b[0] == checksumMessage {
		b = b[5:]
	}
	if len(b) < 2 || b[0] != compoundMessage {
		return [][]byte{b}
	}
	count := int(b[1])
	rest := b[2:]
	body := rest[min(len(rest), 2*count):]
	for i := range count {
		size := int(rest[2*i])<<8 | int(rest[2*i+1])
		if size > len(body) {
			break
		}
		all = append(all, body[:size])
		body = body[size:]
	}
	return all
}
