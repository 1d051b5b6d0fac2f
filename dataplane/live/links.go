package live

import (
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/dataplane/upstream/linkmonitor"
)

// linkPools has the connections to each remote gateway, which all upstreams share. It is safe for concurrent use.
type linkPools struct {
	mu        sync.Mutex // guards the rest
	byGateway map[linkmonitor.Gateway]*endpoint.Link
}

// get returns the link to a gateway. If there is none, it calls create.
func (l *linkPools) get(g linkmonitor.Gateway, create func() *endpoint.Link) *endpoint.Link {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byGateway == nil {
		l.byGateway = map[linkmonitor.Gateway]*endpoint.Link{}
	}
	if l.byGateway[g] == nil {
		l.byGateway[g] = create()
	}
	return l.byGateway[g]
}

// keepOnly retires the links to all gateways except those in addresses, which is like Mesh.Links. It also closes the
// connections that have been idle too long.
func (l *linkPools) keepOnly(now time.Time, addresses map[string]string) {
	var kept, gone []*endpoint.Link
	l.mu.Lock()
	for g, link := range l.byGateway {
		if addresses[g.Name] == g.Address {
			kept = append(kept, link)
		} else {
			gone = append(gone, link)
			delete(l.byGateway, g)
		}
	}
	l.mu.Unlock()
	for _, link := range kept {
		link.Sweep(now)
	}
	for _, link := range gone {
		link.Retire()
	}
}
