package sim

import (
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

const (
	leasedIP    = "10.2.0.9"
	setLifetime = 4 * time.Second

	writeDelay  = time.Second             // until a node uses the addresses that it has received
	expiryDelay = 1100 * time.Millisecond // until a node empties a set whose lifetime has ended
	setDelay    = 2 * time.Second         // until all nodes of a healthy mesh have a changed set
)

// A lessor is a controller that writes two sets with a lifetime to one node, the keeper. The set "private" is only for
// that node, and the set "shared" is for its whole region.
type lessor struct {
	tr     *traffic
	keeper int
	client *api.Client

	mu    sync.Mutex // guards lease
	lease lease
}

// A lease is what the controller knows about its sets.
type lease struct {
	written   time.Time // when the last write succeeded
	confirmed time.Time // when the last successful write or renewal began
	lastCall  time.Time // when the last call ended, or will time out
}

// lifetimesRule checks that the addresses of a set get requests while their controller renews them, and none after their
// lifetime. The controller works and pauses in turn.
func lifetimesRule(tr *traffic, r *rand.Rand) rule {
	var spec routetable.Spec
	serve := tr.addReliableService(new(routetable.Spec), "leased", leasedIP)
	names := []string{"shared", "private"}
	for _, name := range names {
		spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: name + "-set", Endpoints: []routetable.Endpoint{{URL: "set+http://" + name}}})
		spec.Routes = append(spec.Routes, routetable.Route{Name: name + "-set", Upstream: name + "-set", Match: []routetable.Match{{Path: "/set/" + name}}})
	}
	keeper := r.IntN(len(tr.shape.nodes))
	l := &lessor{tr: tr, keeper: keeper, client: tr.adminClient(keeper)}
	tr.log.logf("n%d keeps the sets with a lifetime", l.keeper+1)
	return rule{objects: spec, start: func() {
		serve(func(http.ResponseWriter, *http.Request) {})
		tr.repeat(r, setLifetime/2, func(r *rand.Rand) {
			for n := 1 + r.IntN(10); n > 0 && tr.wait(time.Second); n-- {
				l.renew(names)
			}
			tr.wait(2 * setLifetime)
		})
		tr.repeat(r, 300*time.Millisecond, func(r *rand.Rand) {
			if node, ok := tr.servingNode(r); ok {
				name := names[r.IntN(len(names))]
				tr.clients.Go(func() { l.judge(node, name) })
			}
		})
	}}
}

// update changes the lease, and returns the result.
func (l *lessor) update(edit func(*lease)) lease {
	l.mu.Lock()
	defer l.mu.Unlock()
	edit(&l.lease)
	return l.lease
}

func (l *lessor) known() lease { return l.update(func(*lease) {}) }

// renew renews the sets, and writes them again if they have expired.
func (l *lessor) renew(names []string) {
	const timeout = 5 * time.Second // a node that has just started delays a write for up to four seconds
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	l.update(func(k *lease) { k.lastCall = began.Add(timeout) })
	result, err := l.client.RenewEndpointSets(ctx)
	hasExpired := result.Renewed != len(names)
	for _, name := range names {
		if err == nil && hasExpired {
			_, err = l.client.PutEndpointSet(ctx, api.EndpointSetRequest{
				Name: name, Addresses: []string{leasedIP + ":80"}, Lifetime: setLifetime.String(), NodeOnly: name == "private",
			})
		}
	}
	l.update(func(k *lease) {
		k.lastCall = time.Now()
		if err == nil {
			k.confirmed = began
		}
		if hasExpired {
			k.written = time.Now()
		}
	})
}

func (l *lessor) judge(node int, name string) {
	tr := l.tr
	before := l.known()
	x := tr.send(request{node: node, path: "/set/" + name})
	after := l.known()
	isKeeper := node == l.keeper
	isNeighbour := !isKeeper && tr.shape.nodes[node].region == tr.shape.nodes[l.keeper].region
	silence := x.began.Sub(after.lastCall)
	isServed := x.status == http.StatusOK
	switch {
	case name == "private" && isNeighbour:
		if tr.judges("lifetimes", x.began) && isServed {
			tr.broken("lifetimes", x, "the set is only for n%d", l.keeper+1)
		}
	case isKeeper && silence > setLifetime+expiryDelay:
		isLate := l.keeperWas(nodePaused, after.lastCall, x.ended) // a paused node reads calls late
		if tr.judges("lifetimes", x.began, when(isLate, notServing)) && isServed {
			tr.broken("lifetimes", x, "the controller has been silent for %v", silence)
		}
	case silence > setLifetime+expiryDelay+setDelay:
		if tr.judges("lifetimes", x.began, when(!tr.wasQuiet(after.lastCall, x.ended), notCalm)) && isServed {
			tr.broken("lifetimes", x, "the controller has been silent for %v", silence)
		}
	case x.ended.Sub(before.confirmed) < setLifetime && (isKeeper || name == "shared"):
		delay := setDelay
		if isKeeper {
			delay = writeDelay
		}
		isJudged := tr.judges("lifetimes", x.began,
			when(!tr.model.always(before.confirmed, x.ended, func(t *truth) bool { return t.nodes[l.keeper] == nodeServing }), notServing),
			when(x.began.Sub(after.written) <= delay, "the set was new"),
			when(!isKeeper && !tr.wasQuiet(x.began, x.ended), notCalm))
		if isJudged && !isServed {
			tr.broken("lifetimes", x, "the set was renewed %v earlier", x.ended.Sub(before.confirmed))
		}
	}
}

func (l *lessor) keeperWas(state nodeState, from, to time.Time) bool {
	return !l.tr.model.always(from, to, func(t *truth) bool { return t.nodes[l.keeper] != state })
}
