package certificates

import "sync"

const (
	maxWorking = 4   // orders of one lane that ask the application, place the order or present a challenge
	maxOpen    = 256 // orders of one lane, including those that wait for a validation; more than --acme-new-names allows by default
	maxOpenDNS = 32  // two lanes use DNS-01, and the mesh's name servers hold 64 challenges of a node
)

// A lane is a kind of order. Each lane has places of its own, so that no kind can block another kind.
type lane struct {
	isNew     bool // the name is on demand and has no certificate
	hasFailed bool // the CA has refused the last order
	byDNS     bool
}

// places bounds the orders of this node. An order holds a place only until it waits for the CA's validation, which can
// take minutes for a name that points elsewhere. The zero value is ready, and is safe for concurrent use.
type places struct {
	mu      sync.Mutex // guards the fields below
	orders  map[string]reservation
	working map[lane]int
	open    map[lane]int
}

type reservation struct {
	lane      lane
	isWorking bool
}

// reserve reports whether an order for name may begin. If so, the caller has to call release.
func (p *places) reserve(name string, l lane) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	limit := maxOpen
	if l.byDNS {
		limit = maxOpenDNS
	}
	if _, has := p.orders[name]; has || p.working[l] >= maxWorking || p.open[l] >= limit {
		return false
	}
	if p.orders == nil {
		p.orders = map[string]reservation{}
		p.working = map[lane]int{}
		p.open = map[lane]int{}
	}
	p.orders[name] = reservation{lane: l, isWorking: true}
	p.working[l]++
	p.open[l]++
	return true
}

// yield frees the place of an order that only waits from now on. It may be called again.
func (p *places) yield(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.orders[name]; r.isWorking {
		p.working[r.lane]--
		p.orders[name] = reservation{lane: r.lane}
	}
}

func (p *places) release(name string) {
	p.yield(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open[p.orders[name].lane]--
	delete(p.orders, name)
}

// has reports whether an order for name is in progress.
func (p *places) has(name string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	_, has := p.orders[name]
	return has
}
