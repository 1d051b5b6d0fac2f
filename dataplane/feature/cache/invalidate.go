package cache

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	neturl "net/url"
	"slices"
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/routetable/canonical"
)

const (
	invalidateService = "cache-invalidate"

	// maxBatch bounds the addresses that wait to be sent. Further addresses are invalidated only on this node.
	maxBatch = 1024
	// pausePerNode makes the batches rarer in a large mesh, so that a node makes at most 50 calls a second.
	pausePerNode = 20 * time.Millisecond
	// sendTimeout keeps an unreachable node from delaying the next batch for long.
	sendTimeout = time.Second
)

// invalidations removes the responses that a request has changed (RFC 9111, section 4.4).
type invalidations struct {
	host  *feature.Host
	store *store
	wake  chan struct{}

	mu     sync.Mutex
	unsent map[address]bool
}

// batch is the request of invalidateService.
type batch struct {
	From      string    `json:"from"`
	Addresses []address `json:"addresses"`
}

func newInvalidations(host *feature.Host, s *store) *invalidations {
	return &invalidations{host: host, store: s, wake: make(chan struct{}, 1), unsent: map[address]bool{}}
}

// invalidator is the hook of a route's requests with an unsafe method.
type invalidator struct {
	*invalidations
	ignoredQuery patterns
}

// Response implements feature.Hook.
func (v *invalidator) Response(x *exchange.Exchange) *feature.Response {
	if x.Result.Problem != nil || x.Attempt.Response.Status >= 400 {
		return nil
	}
	own := newURL(x.Host, x.Path, x.Query)
	changed := v.appendAddresses(nil, own)
	isTeams := x.Route.Spec.Team != "" // its upstream could name a path of another team
	for _, name := range [...]string{"location", "content-location"} {
		if value, count := message.Named(x.Attempt.Response.Fields, name); count == 1 && !isTeams {
			if other, ok := own.resolve(string(value)); ok {
				changed = v.appendAddresses(changed, other)
			}
		}
	}
	v.store.invalidate(changed)
	v.mu.Lock()
	for _, a := range changed {
		if len(v.unsent) < maxBatch {
			v.unsent[a] = true
		}
	}
	v.mu.Unlock()
	loop.Wake(v.wake)
	return nil
}

// appendAddresses appends the address of u. If u has ignored parameters, it also appends the address without them.
// Another route may have stored u with these parameters.
func (v *invalidator) appendAddresses(all []address, u url) []address {
	_, path, query := parseSelector(u.target)
	if kept, removed := withoutParameters(query, v.ignoredQuery); removed {
		all = append(all, newURL([]byte(u.host), path, kept).address())
	}
	return append(all, u.address())
}

// Finish implements feature.Hook.
func (*invalidator) Finish(*exchange.Exchange, error) {}

// resolve returns the URL that a reference leads to, if it is on the same host. An upstream must not be able to
// invalidate the responses of other hosts.
func (u url) resolve(reference string) (url, bool) {
	base, err := neturl.ParseRequestURI(u.target)
	if err != nil {
		return url{}, false
	}
	to, err := base.Parse(reference)
	if err != nil {
		return url{}, false
	}
	if to.Host != "" {
		if host, _, err := canonical.ParseHost(nil, []byte(to.Host)); err != nil || string(host) != u.host {
			return url{}, false
		}
	}
	target, err := canonical.ParseTarget(nil, []byte(to.RequestURI()))
	return newURL([]byte(u.host), target.Path, target.Query), err == nil
}

// run sends the invalidations to the other nodes until ctx ends. A failed call is not repeated.
func (v *invalidations) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-v.wake:
		}
		v.mu.Lock()
		b := batch{v.host.Node, slices.Collect(maps.Keys(v.unsent))}
		clear(v.unsent)
		v.mu.Unlock()
		nodes := len(v.host.Mesh.Nodes())
		if nodes > 1 && len(b.Addresses) > 0 {
			request, _ := json.Marshal(b) // a string and numbers always encode
			callCtx, cancel := context.WithTimeout(ctx, sendTimeout)
			v.host.Mesh.CallAll(callCtx, invalidateService, request)
			cancel()
		}
		if !loop.Pause(ctx, time.Duration(nodes)*pausePerNode) {
			return
		}
	}
}

func (v *invalidations) receive(request []byte) ([]byte, error) {
	var b batch
	if err := json.Unmarshal(request, &b); err != nil {
		return nil, fmt.Errorf("decode invalidations: %w", err)
	}
	if b.From != v.host.Node {
		v.store.invalidate(b.Addresses[:min(len(b.Addresses), maxBatch)])
	}
	return []byte("{}"), nil
}
