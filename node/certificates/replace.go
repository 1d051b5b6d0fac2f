package certificates

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

const (
	revokeInterval = 2 * time.Second // between two looks for old certificates to revoke
	// revokePause is the pause after the CA could not be reached.
	revokePause = time.Minute
	// unusedAfter is the wait before the certificate of a name that no node orders is revoked without a successor.
	unusedAfter = time.Minute
	// keepReplacement is how long Status reports a replacement.
	keepReplacement = 7 * 24 * time.Hour
)

// Replacer replaces all certificates and the account after a theft of their keys, and has the old ones
// revoked.
type Replacer struct {
	automatic *Automatic

	mu sync.Mutex // held while a replacement begins

	// Only Run uses these.
	finished time.Time // Replaced.At of the last replacement, once nothing is left to do
	pause    time.Time // no request to the authority before this
}

// NewReplacer returns a Replacer for the certificates of a. It has to be called before a runs.
func NewReplacer(a *Automatic) *Replacer {
	a.authority.since = func() time.Time {
		account, _ := a.store.ReplacedAccount()
		return account.At
	}
	return &Replacer{automatic: a}
}

// Replace has all certificates of the mesh ordered anew with another account. If that is still in
// progress, it changes nothing. The replacement is on disk before it begins. Errors are *api.Problem.
func (r *Replacer) Replace(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.automatic
	if !r.Status().Done() {
		return nil
	}
	scopes := a.store.Scopes()
	for _, node := range a.lastView().Nodes {
		if !scopes[node].Replaces {
			return api.NewProblem(
				http.StatusConflict,
				"nothing was replaced: node %s has not reported that it can change to a new account. Try again once meshgw doctor finds no problem with it",
				node,
			)
		}
		if scopes[a.self].OnDemand && !scopes[node].OnDemand {
			return api.NewProblem(
				http.StatusConflict,
				"nothing was replaced: node %s does not know the names on demand, and would revoke their certificates too early. Upgrade it, and give it --tls auto or --tls routes",
				node,
			)
		}
	}
	key, err := newAccountKey()
	if err != nil {
		return api.NewProblem(
			http.StatusInternalServerError,
			"nothing was replaced: make a key for the account: %v",
			err,
		)
	}
	client, _ := a.authority.client()
	if _, err := a.authority.register(ctx, client.Client, key); err != nil {
		return api.NewProblem(
			http.StatusBadGateway,
			"nothing was replaced: the CA did not create a new account: %s",
			oneLine(err.Error()),
		)
	}
	prepare := func() ([]byte, error) { return a.store.PrepareReplace(a.now(), key) }
	if _, err := a.file.Commit("replace", prepare); err != nil {
		return api.NewProblem(http.StatusInsufficientStorage, "nothing was replaced: %v", err)
	}
	a.store.RetryNow()
	a.push()
	loop.Wake(a.wake)
	a.log.Warn().
		Int("names", len(a.store.ReplacedCertificates())).
		Msg("all certificates are ordered anew with another account")
	return nil
}

// Status returns how far the last Replace is.
func (r *Replacer) Status() api.Replacement {
	a := r.automatic
	all := api.Replacement{Certificates: []api.ReplacedCertificate{}}
	account, ok := a.store.ReplacedAccount()
	if !ok {
		return all
	}
	all.At = account.At
	switch {
	case !account.IsDone():
		all.Account = api.AccountOpen
	case account.Problem != "":
		all.Account = account.Problem
	default:
		all.Account = api.AccountClosed
	}
	replaced := a.store.ReplacedCertificates()
	lives := a.store.Certificates()
	for _, s := range a.store.Status(a.now(), a.lastView(), slices.Sorted(maps.Keys(replaced))) {
		all.Certificates = append(all.Certificates, apiReplaced(s, replaced[s.Name], lives))
	}
	return all
}

func apiReplaced(s issuance.Status, old issuance.Replaced, lives map[string]issuance.Life) api.ReplacedCertificate {
	c := api.ReplacedCertificate{
		Name:    s.Name,
		Node:    s.Node,
		State:   api.CertificateWaiting,
		Problem: s.Problem,
		Retry:   s.Retry,
	}
	if hasNew(lives, s.Name, old) {
		c.State = api.CertificateReplaced
		c.Until = s.Until
		c.Problem = ""
		c.Retry = time.Time{}
	}
	if old.IsDone() {
		c.State = api.CertificateRevoked
		c.Problem = old.Problem
		c.Retry = time.Time{}
		if old.Problem != "" {
			c.State = api.CertificateLeft
		}
	}
	return c
}

// hasNew reports whether there is a newer certificate for name than old.
func hasNew(lives map[string]issuance.Life, name string, old issuance.Replaced) bool {
	c, has := lives[name]
	return has && c.Ordered.After(old.Ordered)
}

// Run has old certificates revoked once there are new ones, until ctx ends. Each one is the task of one
// node.
func (r *Replacer) Run(ctx context.Context) {
	loop.Every(ctx, revokeInterval, func(time.Time) {
		account, ok := r.automatic.store.ReplacedAccount()
		now := r.automatic.now()
		switch {
		case !ok || now.Before(r.pause):
		case !account.At.Equal(r.finished):
			done, mayClose := r.revoke(ctx, now)
			if mayClose && r.closeAccount(ctx, now, account) && done {
				r.finished = account.At
			}
		case now.Sub(account.At) > keepReplacement:
			r.automatic.store.ForgetReplaced()
		}
	})
}

// revoke has old certificates revoked. It returns whether none is left, and whether the old account may be closed. Names on
// demand keep that account open only briefly, because a customer's DNS record may never be repaired.
func (r *Replacer) revoke(ctx context.Context, now time.Time) (done, mayClose bool) {
	a := r.automatic
	view := r.automatic.lastView()
	nodes := issuance.View{Nodes: view.Nodes, Scopes: view.Scopes}
	lives := a.store.Certificates()
	done = true
	mayClose = true
	for name, old := range a.store.ReplacedCertificates() {
		if old.IsDone() {
			continue
		}
		done = false
		isOnDemand := a.orderURL(a.names.Load(), name) != ""
		mayClose = mayClose && isOnDemand && now.Sub(old.At) > unusedAfter
		life, has := lives[name]
		isDropped := (!has || life.Refused) && isOnDemand // by the operator or the application
		hasWaited := now.Sub(old.At) > unusedAfter && now.Sub(view.Since) > unusedAfter
		unused := (view.Owner(name) == "" || isDropped) && hasWaited
		if nodes.Owner(name) != a.self || (!hasNew(lives, name, old) && !unused) {
			continue
		}
		if !r.settle(ctx, name, old, a.authority.revoke(ctx, old.Leaf, old.Key)) {
			return false, false
		}
		if life.Refused && !hasNew(lives, name, old) { // the revocation has ended its life, and no renewal will follow
			a.store.Expire(life.Until, name)
			a.recordsChanged()
		}
	}
	return done, mayClose
}

// closeAccount has the old account closed. It returns whether that is done.
func (r *Replacer) closeAccount(ctx context.Context, now time.Time, old issuance.Replaced) (done bool) {
	a := r.automatic
	if old.IsDone() {
		return true
	}
	if a.ownsAccount() && !a.store.OrderingSince(now, old.At) {
		r.settle(ctx, "", old, a.authority.closeAccount(ctx, old.Key))
	}
	return false
}

// settle records the answer of the authority about an old certificate, or about the account if name is
// empty. It returns false if there was none: then the authority is asked again later, until the
// certificate has expired.
func (r *Replacer) settle(ctx context.Context, name string, old issuance.Replaced, err error) (answered bool) {
	a := r.automatic
	expired := !old.Until.IsZero() && a.now().After(old.Until)
	if err != nil && !expired && !isFinal(err) {
		if ctx.Err() == nil {
			r.pause = a.now().Add(revokePause)
			a.log.Warn().
				Err(err).
				Str("name", name).
				Msg("could not revoke an old certificate or close the old account; trying again")
		}
		return false
	}
	problem := ""
	if err != nil {
		problem = oneLine(strings.TrimSpace(err.Error()))
	}
	a.store.SetRevoked(a.now(), name, old, problem)
	a.push()
	a.file.Touch()
	return true
}

// isFinal reports whether another try would have the same result.
func isFinal(err error) bool {
	problem, refused := errors.AsType[acme.Problem](err)
	isTransient := problem.Type == acme.ProblemTypeRateLimited || problem.Type == acme.ProblemTypeServerInternal
	return errors.Is(err, errNoRevocation) || (refused && !isTransient)
}
