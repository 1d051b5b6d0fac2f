package certificates

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// maxQuickRetries is how often an order is repeated soon after a temporary error of the CA or the DNS provider. Each
// repetition may count against the CA's limit on orders, so the longer waits apply after that.
const maxQuickRetries = 3

// An order is what this node needs to order the certificate of one name.
type order struct {
	name   string
	key    string          // the PEM key of the account
	askURL string          // empty unless the name is on demand
	before issuance.Demand // the state of the name before the order
	lane   lane
	// hasFallback means that the other kind of challenge is tried if the lane's own kind fails.
	hasFallback bool
}

// newOrder chooses the challenge for a name. With --acme-dns that is DNS-01, unless the name is known to be in a zone of
// a customer, which the mesh cannot write to.
func (a *Automatic) newOrder(now time.Time, n *names, key, name string) order {
	d := a.store.Demand(now, name)
	o := order{name: name, key: key, askURL: a.orderURL(n, name), before: d}
	o.lane.hasFailed = d.Order.Failures > 0
	o.lane.isNew = o.askURL != "" && !d.HasCertificate()
	if a.settings.DNS != "" && o.askURL == "" && !isAddress(name) {
		o.hasFallback = !isWildcard(name)
		o.lane.byDNS = !d.Life.OnDemand && !d.Life.ByPort
	}
	return o
}

// place runs an order, unless it is no longer due, and records the result.
func (a *Automatic) place(ctx context.Context, o order) {
	begin := a.store.Begin
	if o.askURL != "" {
		if !a.isStillAllowed(ctx, o) {
			return
		}
		begin = a.store.BeginOnDemand
	}
	begun, ok := begin(a.now(), a.lastView(), o.name)
	if !ok {
		return
	}
	a.push()
	c, failure := a.obtain(ctx, o)
	c.Ordered = begun
	switch {
	case failure != nil && ctx.Err() != nil:
		return // the node is stopping: another node, or the next run, orders again
	case failure != nil:
		next := a.store.Fail(a.now(), a.self, o.name, begun, *failure)
		a.log.Warn().Str("name", o.name).Str("reason", failure.Problem).Time("retry", next).Msg("got no certificate")
	case a.keep(o, c):
		a.log.Info().Str("name", o.name).Time("until", c.Until).Time("renew", c.Renew).Msg("got a certificate")
	}
	a.file.Touch()
	a.push()
}

// obtain returns the certificate, or why there is none.
func (a *Automatic) obtain(ctx context.Context, o order) (issuance.Certificate, *issuance.Failure) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	c, failure, isChallenge := a.attempt(ctx, o, o.lane.byDNS)
	mayFallBack := failure != nil && isChallenge && o.hasFallback
	if !mayFallBack || ctx.Err() != nil {
		return c, failure
	}
	c, second, _ := a.attempt(ctx, o, !o.lane.byDNS)
	if second == nil || second.Limit == issuance.AccountLimit || second.Limit == issuance.DomainLimit {
		return c, second
	}
	if second.Retry.After(failure.Retry) { // the first failure may have used up the name's limit
		failure.Retry = second.Retry
	}
	failure.Problem = oneLine(failure.Problem + "; the other kind of challenge has failed too: " + second.Problem)
	return c, failure
}

// attempt orders the certificate with one kind of challenge. isChallenge reports whether the failure is due to that kind.
func (a *Automatic) attempt(
	ctx context.Context,
	o order,
	byDNS bool,
) (c issuance.Certificate, failure *issuance.Failure, isChallenge bool) {
	solvers := a.ownSolvers()
	if byDNS {
		solvers = a.authority.solvers
	}
	c, retry, err := a.authority.orderWith(ctx, a.yielding(o.name, solvers), o.key, o.name, a.replaced(o))
	if err == nil {
		c.ByPort = o.hasFallback && !byDNS
		return c, nil, false
	}
	f := failureOf(err, o.name, retry)
	if byDNS && a.settings.DNS == meshDNS {
		f.Problem = cmp.Or(explainMeshDNS(err, o.name, a.zone), f.Problem)
	}
	if _, ok := errors.AsType[providerOutageError](err); ok || (f.Refused && isTemporary(err)) {
		f.Refused = o.before.Order.Unreached >= maxQuickRetries
	}
	if _, ok := errors.AsType[unreachedError](err); ok {
		a.reportUnreachable(f.Problem)
	}
	problem, isProblem := errors.AsType[acme.Problem](err)
	_, validated := problem.Resource.(acme.Authorization)
	hasFailedValidation := validated && problem.Type != acme.ProblemTypeCAA
	isAboutChallenge := !isProblem || hasFailedValidation
	return c, &f, f.Refused && !f.Account && isAboutChallenge
}

// replaced returns the certificate that the order names as its predecessor, or nil. A CA refuses a predecessor that it
// does not know, or that belongs to another account.
func (a *Automatic) replaced(o order) *x509.Certificate {
	old := a.serving.get(o.name)
	if old == nil || o.lane.hasFailed || o.before.Life.Imported {
		return nil
	}
	return old.Leaf
}

// keep stores a new certificate. It returns false if the name was forgotten during the order.
func (a *Automatic) keep(o order, c issuance.Certificate) bool {
	if o.askURL != "" {
		return a.store.SucceedOnDemand(a.self, o.name, c)
	}
	a.store.Succeed(a.self, o.name, c)
	return true
}

// yielding returns solvers that free the place of an order once its challenge is presented.
func (a *Automatic) yielding(name string, solvers map[string]acmez.Solver) map[string]acmez.Solver {
	yield := func() {
		a.places.yield(name)
		loop.Wake(a.wake)
	}
	wrapped := map[string]acmez.Solver{}
	for kind, s := range solvers {
		wrapped[kind] = yieldingSolver{Solver: s, yield: yield}
	}
	return wrapped
}

type yieldingSolver struct {
	acmez.Solver

	yield func()
}

// Wait implements acmez.Waiter. It is called between Present and the request for the validation.
func (s yieldingSolver) Wait(ctx context.Context, c acme.Challenge) error {
	s.yield()
	if waiter, ok := s.Solver.(acmez.Waiter); ok {
		return waiter.Wait(ctx, c)
	}
	return nil
}
