package gossip

import (
	"github.com/hashicorp/memberlist"

	"github.com/meshgw/meshgw/gossip/wire"
)

// MaxDatagram limits a datagram in bytes. With headers and encryption it fits the packets of
// nearly every network.
const MaxDatagram = 1400

func (c *calls) sendDatagram(member, service string, data []byte) {
	addr := c.members.datagramAddr(member)
	if addr == "" || len(data) > MaxDatagram {
		c.stats.datagramsUnsent.Add(1)
		return
	}
	packet := wire.Message{Service: service, Data: data, Mesh: c.cfg.Record.Claim().WithoutMerges()}.Encode()
	c.members.sendPacket(memberlist.Address{Addr: addr, Name: member}, packet)
}

// handleDatagram passes a datagram to its service.
func (c *calls) handleDatagram(msg wire.Message) {
	handle, ok := c.datagrams[msg.Service]
	if !ok {
		c.stats.reject("frame", "unknown_service")
		return
	}
	if len(msg.Data) > MaxDatagram {
		c.stats.reject("frame", "too_big")
		return
	}
	c.datagramMu.Lock()
	defer c.datagramMu.Unlock()
	handle(msg.Data)
}
