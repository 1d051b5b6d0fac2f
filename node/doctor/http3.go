package doctor

import (
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
)

// HTTP3 describes the UDP ports at which a node serves HTTP/3.
type HTTP3 struct {
	ReceiveBuffer int      `json:"receive_buffer,omitempty"` // bytes, of the port with the smallest buffer; zero if unknown
	Closed        []string `json:"closed,omitempty"`         // why ports could not be opened
}

// wantedUDPBuffer is the size in bytes that a node asks the kernel for.
const wantedUDPBuffer = 7 << 20

// closedUDPPorts reports the listeners that cannot serve HTTP/3.
func (r Survey) closedUDPPorts() (all []api.Finding) {
	var closed groups[string]
	for _, a := range r.Answers {
		if a.HTTP3 != nil {
			for _, why := range a.HTTP3.Closed {
				closed.add(why, a.Node, time.Time{})
			}
		}
	}
	for _, why := range closed.keys {
		nodes := closed.nodes[why]
		all = append(
			all,
			api.Finding{
				Code:  "http3_port_closed",
				What:  joinSome(nodes) + ": " + why,
				Nodes: nodes,
				Next:  showListeners,
			},
		)
	}
	return all
}

// smallUDPBuffers reports the nodes whose kernel limits the receive buffer of HTTP/3.
func (r Survey) smallUDPBuffers() []api.Finding {
	nodes := r.nodesWhere(func(a NodeReport) bool {
		return a.HTTP3 != nil && a.HTTP3.ReceiveBuffer > 0 && a.HTTP3.ReceiveBuffer < wantedUDPBuffer
	})
	if len(nodes) == 0 {
		return nil
	}
	const format = "%s: the UDP receive buffer is smaller than %s, so HTTP/3 loses packets under load; set net.core.rmem_max to 7500000 and restart the node"
	return []api.Finding{{
		Code:  "http3_buffer_small",
		What:  fmt.Sprintf(format, joinSome(nodes), mebibytes(wantedUDPBuffer)),
		Nodes: nodes,
		Next:  showSockets,
	}}
}
