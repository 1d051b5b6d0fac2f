package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/roster"
)

// workloads finds out what other nodes have in progress at an endpoint that answers nobody here. It may be busy with
// that, and not frozen.
type workloads struct{ *gateway }

// ask asks all nodes for their workload at the endpoints in doubt; in a large mesh those of this region, since hundreds
// may ask at the same time. It is called every 100 ms, since datagrams get lost.
func (w workloads) ask(now time.Time) {
	addresses := w.plane.EndpointsInDoubt()
	if len(addresses) == 0 {
		return
	}
	all := w.members.all()
	large := w.members.isLarge(len(all))
	for some := range slices.Chunk(addresses, failover.MaxWorkloads) {
		question := failover.AppendWorkloadMessage(nil, now, failover.WorkloadMessage{Node: w.cfg.Node.Name, Asked: some})
		for _, info := range all {
			if info.alive() && !info.member.Self && info.report.Reports >= roster.HeartbeatDatagrams && (!large || info.member.Region == w.cfg.Node.Region) {
				w.mesh.SendDatagram(info.member.Name, workloadDatagrams, question)
			}
		}
	}
}

// receive takes a datagram of another node. A malformed one counts as lost.
func (w workloads) receive(datagram []byte) {
	now := time.Now()
	m, err := failover.DecodeWorkloadMessage(now, datagram)
	if err != nil {
		return
	}
	w.plane.TellWorkloads(m.Node, m.Told)
	told := w.plane.Workloads(slices.DeleteFunc(m.Asked, func(address string) bool {
		return isLoopback(address) && !w.isOnThisMachine(m.Node)
	}))
	if len(told) > 0 {
		w.mesh.SendDatagram(m.Node, workloadDatagrams, failover.AppendWorkloadMessage(nil, now, failover.WorkloadMessage{Node: w.cfg.Node.Name, Told: told}))
	}
}

func isLoopback(hostPort string) bool {
	addr, err := netip.ParseAddrPort(hostPort)
	return err == nil && addr.Addr().Unmap().IsLoopback()
}

// isOnThisMachine reports whether a node has the same IP address as this one.
func (w workloads) isOnThisMachine(node string) bool {
	var self, other netip.AddrPort
	for _, m := range w.mesh.Members() {
		if m.Self {
			self = addrOf(m)
		}
		if m.Name == node {
			other = addrOf(m)
		}
	}
	return other.IsValid() && self.Addr() == other.Addr()
}

func addrOf(m gossip.Member) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(m.Addr)
	return addr
}
