package certificates

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

const (
	// handshakeWait is how long a handshake waits for a first certificate. The order continues afterwards.
	handshakeWait = 15 * time.Second
	handshakePoll = 50 * time.Millisecond
	maxWaiting    = 256 // handshakes of one node
	// freshRequest is how long the application's answer at the handshake also holds for the order.
	freshRequest = time.Minute
	// accountWait limits the wait for the account key of the responsible node. No order begins earlier anyway.
	accountWait = 5 * time.Second
	// maxDemandRest is the longest pause between two plans. A handshake at any node may wait for the next plan.
	maxDemandRest = 2 * time.Second
)

// AskThrough sets the transport for the calls of tls_ask URLs. It has to be called before the first handshake.
func (a *Automatic) AskThrough(transport http.RoundTripper) { a.asker.client.Transport = transport }

// AwaitCertificate gets a certificate on demand, for a handshake for which Certificate has none. It returns nil if the
// name is not allowed, or if the certificate does not arrive in time.
func (a *Automatic) AwaitCertificate(ctx context.Context, serverName string) *tls.Certificate {
	name := normalName(serverName)
	address := a.names.Load().askURL(name)
	if address == "" {
		return nil
	}
	select {
	case a.waiting <- struct{}{}:
		defer func() { <-a.waiting }()
	default:
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeWait)
	defer cancel()
	end := a.now().Add(handshakeWait)
	d := a.store.Demand(a.now(), name)
	isNew := !d.Pending && !d.HasCertificate()
	if isNew && !a.asker.allowsNew(ctx, address, name, func() bool { return a.request(name) }) {
		return nil
	}
	for !a.stopped.Load() {
		// The budget is read before the state, because the name's own order may spend it.
		canBegin := a.canBegin(name, end)
		d = a.store.Demand(a.now(), name)
		if d.HasCertificate() {
			a.publish() // Run may be resting
		}
		if c := a.Certificate(name); c != nil {
			return c
		}
		hasBegun := !d.Order.Begun.IsZero() && d.Order.Problem == ""
		isOrdered := d.Pending && (hasBegun || canBegin)
		isComing := d.HasCertificate() || isOrdered
		if !isComing || !loop.Pause(ctx, handshakePoll) {
			break
		}
	}
	return nil
}

// canBegin reports whether the order for name can begin before end, as far as this node knows.
func (a *Automatic) canBegin(name string, end time.Time) bool {
	view := a.lastView()
	next, _ := a.store.NextOrder(a.now(), view, name)
	return next.Before(end) && a.ownerProblem(view, name) == ""
}

// ownerProblem returns why the node that is responsible for name cannot order now, or the empty string.
func (a *Automatic) ownerProblem(view issuance.View, name string) string {
	owner := view.Owner(name)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case slices.Contains(a.away, owner):
		return "node " + owner + " has failed, and another node takes over after two minutes"
	case view.Scopes[owner].Unreachable:
		return "node " + owner + " cannot reach the CA, and no other node can take over"
	}
	return ""
}

func normalName(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }

// orderURL is like names.askURL, but also has a URL for a name whose certificate on demand is only renewed.
func (a *Automatic) orderURL(n *names, name string) string {
	if a.serving.isOnDemand(name) {
		return a.renewalURL(n, name)
	}
	return n.askURL(name)
}

// renewalURL returns the URL that decides about the renewal of a certificate on demand. A route's wildcard ends the
// renewals only when it has a certificate, which it cannot get in a customer's zone.
func (a *Automatic) renewalURL(n *names, name string) string {
	if wildcard := wildcardOver(name); n.wants(wildcard) && a.serving.has(wildcard) {
		return ""
	}
	return n.urlIn(n.renews, name)
}

// replacesWildcard reports whether a name gets a certificate on demand in place of a wildcard certificate. The mesh stops
// renewing a wildcard when its route gets tls_ask.
func (a *Automatic) replacesWildcard(serverName string) bool {
	name := normalName(serverName)
	return !a.serving.has(name) && a.names.Load().askURL(name) != ""
}

// request has the owner of an allowed name order its certificate. It reports whether the mesh has room for the name.
func (a *Automatic) request(name string) bool {
	if err := a.store.Request(a.now(), name); err != nil {
		a.asker.setProblem(err.Error())
		return false
	}
	a.recordsChanged()
	return true
}

// recordsChanged saves and sends what this node has written, and has the orders planned again.
func (a *Automatic) recordsChanged() {
	a.file.Touch()
	a.push()
	loop.Wake(a.wake)
}

// opensAccountInstead reports whether this node makes the account key because the responsible node has not. A node makes
// no key while it has no names to order, and does not order on demand.
func (a *Automatic) opensAccountInstead() bool {
	view := a.lastView()
	scopes := a.store.Scopes()
	view.Orders = func(node, _ string) bool { return scopes[node].OnDemand }
	return view.Owner("") == a.self && a.now().Sub(view.Since) > accountWait
}

// parseOnDemand reads a certificate at its first use. A damaged certificate is renewed at once.
func (a *Automatic) parseOnDemand(name string) *tls.Certificate {
	pair, err := a.parse(name)
	if err == nil {
		return &pair
	}
	d := a.store.Demand(a.now(), name)
	if d.HasCertificate() && !d.Life.Refused && d.Life.Renew.After(d.Life.From) {
		a.log.Error().Err(err).Str("name", name).Msg("a certificate of the mesh is damaged and not served")
		a.store.SetRenewal(name, d.Life, d.Life.From)
		a.recordsChanged()
	}
	return nil
}

// isStillAllowed asks the application before an order on demand, unless it has just allowed the name. It records a refusal.
func (a *Automatic) isStillAllowed(ctx context.Context, o order) bool {
	mustAsk := o.before.HasCertificate() || a.now().Sub(o.before.Order.Requested) > freshRequest
	if mustAsk && a.asker.ask(ctx, o.askURL, o.name) == refused {
		a.store.Refuse(a.now(), o.name)
		a.recordsChanged()
		a.log.Info().
			Str("name", o.name).
			Msg("the application no longer allows a name, so no certificate is requested for it")
		return false
	}
	return ctx.Err() == nil
}

// Forget deletes the certificate or the request of a name on all nodes. The deletion is on disk when Forget returns.
// Errors are *api.Problem.
func (a *Automatic) Forget(name string) (api.ForgottenCertificate, error) {
	name = normalName(name)
	if a.names.Load().wants(name) {
		return api.ForgottenCertificate{}, api.NewProblem(
			http.StatusConflict,
			"%q is a host of a route or of --tls, so it would get a new certificate at once: remove it there first",
			name,
		)
	}
	forgotten := api.ForgottenCertificate{Name: name}
	_, err := a.file.Commit("forget "+name, func() ([]byte, error) {
		forgotten.Until = a.store.Demand(a.now(), name).Life.Until
		return a.store.PrepareForget(a.now(), name)
	})
	switch {
	case errors.Is(err, issuance.ErrUnknown):
		return api.ForgottenCertificate{}, api.NewProblem(http.StatusNotFound, "%q: %v", name, err)
	case err != nil:
		return api.ForgottenCertificate{}, saved.Problem(name, err)
	}
	a.publish()
	a.push()
	a.log.Info().Str("name", name).Msg("forgot a certificate")
	return forgotten, nil
}
