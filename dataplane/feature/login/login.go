// Package login has the authentication methods login and introspect, which rely on an OpenID Connect provider.
//
// A login is a sealed cookie (session.go, cookies.go), so any node can accept it (method.go). flow.go takes a browser
// to the provider, callback.go receives it back, and pages.go shows it what has gone wrong. strength.go checks that a
// login is as strong as the route has asked for, and identity.go decides what the provider's answers mean for the
// user's claims. One node refreshes a login's token (refresh.go). A logout (logout.go) adds to a replicated list
// (ended.go) and revokes that token (revoke.go). introspect.go asks the provider about opaque tokens.
package login

import (
	"context"
	"crypto/x509"
	"fmt"
	"iter"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/net/publicsuffix"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/rotating"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

// The paths that the gateway answers on each host that has a route with login.
const (
	loginPath       = "/.meshgw/login"
	callbackPath    = "/.meshgw/callback"
	logoutPath      = "/.meshgw/logout"
	backchannelPath = "/.meshgw/backchannel"
)

// maxLifetime is the longest lifetime that a route can give a login.
const maxLifetime = 720 * time.Hour

// cacheShare is the divisor of the memory budget for each of the six caches, which together use up to an eighth of it.
const cacheShare = 48

// Config is what the feature needs from its node.
type Config struct {
	// Transport returns a transport that reaches a provider, and refuses forbidden addresses. If roots is nil, the
	// transport trusts the system's CAs.
	Transport func(roots *x509.CertPool) http.RoundTripper

	// Secret returns a secret of the mesh, and the program that owns it.
	Secret func(name string) (content []byte, program string, ok bool)

	// SharesKeys says whether gossip is encrypted. Otherwise each node has its own cookie keys.
	SharesKeys bool

	// Push sends the changes of an encrypted state to the other nodes, if gossip is encrypted.
	Push func(state string)

	// RetireTicketKeys ends the node's keys of TLS session tickets.
	RetireTicketKeys func()
}

type logins struct {
	node      *feature.Host
	cfg       Config
	keys      *rotating.Keys
	ended     *endedLogins
	providers *providers
	inUse     atomic.Pointer[registry]

	sessions  *feature.Cache[*openedSession] // by the value of the cookie
	tokens    *feature.Cache[introspection]  // the active tokens of introspect
	logouts   *feature.Cache[int]            // how often each user has logged out at this node in this hour
	links     *feature.Cache[string]         // the long paths that logins return to, by destination.Link
	asked     renewals                       // the refreshes that requests to this node have needed
	performed renewals                       // the refreshes that this node has asked the provider for

	revocations chan revocation // in the order in which they are due

	events *prometheus.CounterVec
}

// New returns the feature.
func New(node *feature.Host, cfg Config) feature.Feature {
	now := func() time.Time { return node.Now() }
	f := &logins{
		node:      node,
		cfg:       cfg,
		ended:     newEndedLogins(now, maxEnded),
		providers: newProviders(node, cfg),
		keys:      newCookieKeys(now, cfg.Push),
		sessions:  feature.NewCache[*openedSession](node, cacheShare),
		tokens:    feature.NewCache[introspection](node, cacheShare),
		logouts:   feature.NewCache[int](node, cacheShare),
		links:     feature.NewCache[string](node, cacheShare),
		asked:     renewals{latest: feature.NewCache[*session](node, cacheShare)},
		performed: renewals{latest: feature.NewCache[*session](node, cacheShare)},

		revocations: make(chan revocation, maxWaitingRevocations),
		events: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_login_events_total",
			Help: "Logins, token refreshes, logouts and token introspections that this node has handled, by event and result (ok or failed).",
		}, []string{"event", "result"}),
	}
	f.inUse.Store(new(registry))
	return feature.Feature{
		Name:      "login",
		BuildAuth: f.buildAuth,
		Intercept: f.intercept,
		Explain:   f.explain,
		ErrorBody: f.errorBody,
		Prepare:   f.prepare,
		Lacks:     f.lacks,
		Missing:   f.missing,
		Problems:  f.problems,
		Logouts:   &f.ended.revision,
		Run:       f.run,
		States:    []saved.Row{f.keys.Row(), f.ended.row()},
		Services: map[string]feature.Service{
			refreshService:   f.serveRefresh,
			linkService:      f.serveLink,
			logoutService:    f.ended.serve,
			logoutAllService: f.serveLogoutAll,
		},
		Calls:   f.calls(),
		Metrics: []prometheus.Collector{f.events},
	}
}

// EmptyKeysRow returns a replica of the cookie keys that belongs to no node, for checking a snapshot.
func EmptyKeysRow(now func() time.Time) saved.Row { return newCookieKeys(now, func(string) {}).Row() }

// EmptyLogoutsRow is like EmptyKeysRow, for the logouts.
func EmptyLogoutsRow(now func() time.Time) saved.Row { return newEndedLogins(now, maxEnded).row() }

func newCookieKeys(now func() time.Time, push func(state string)) *rotating.Keys {
	return rotating.New(rotating.Config{
		Name:     "login-keys",
		File:     "login-keys.snapshot",
		Lifetime: maxLifetime,
		Now:      now,
		Push:     push,
	})
}

func (f *logins) buildAuth(rule *routetable.CompiledRoute, a *routetable.Auth) (feature.AuthMethod, error) {
	switch {
	case a.Login != nil:
		return f.newMethod(rule, a.Login), nil
	case a.Introspect != nil:
		return f.newIntrospector(rule, a.Introspect), nil
	}
	return nil, nil
}

func (f *logins) intercept(x *exchange.Exchange) *feature.Response {
	in := f.inUse.Load()
	if len(in.methods) == 0 {
		return nil
	}
	// The cookies are also hidden on routes without login, whose upstreams could otherwise act as the user.
	x.HiddenCookies = cookiePrefix
	if handle, methods := f.handlerFor(in, x.Host, x.Path); len(methods) > 0 {
		return handle(x, methods)
	}
	return nil
}

// handlerFor returns the handler of one of the gateway's own paths, and the methods of the host. Without methods, the
// path is left to the routes.
func (f *logins) handlerFor(
	in *registry,
	host, path []byte,
) (handle func(*exchange.Exchange, []*method) *feature.Response, methods []*method) {
	switch string(path) {
	case loginPath:
		handle = f.start
	case callbackPath:
		handle = f.callback
	case logoutPath:
		handle = f.logOut
	case backchannelPath:
		handle = f.backchannel
	default:
		return nil, nil
	}
	return handle, in.forHost(host)
}

func (f *logins) explain(host, path []byte, _ netip.Addr) string {
	if _, methods := f.handlerFor(f.inUse.Load(), host, path); len(methods) == 0 {
		return ""
	}
	return "the request reaches no route, because the gateway answers " + string(path) + " itself on a host with login"
}

// registry has the login methods of the tables in use. It is immutable.
type registry struct {
	methods []*method
	claims  map[string][]string // the claims that a cookie has to keep, by method.name

	passesToken map[string]bool // whether a cookie has to keep the access token, by method.name
}

func (f *logins) prepare(table, onTrial *routetable.Table) {
	next := &registry{claims: map[string][]string{}, passesToken: map[string]bool{}}
	sources := map[source]bool{}
	for _, t := range []*routetable.Table{table, onTrial} {
		if t == nil {
			continue
		}
		// The areas come first, so that no team's route decides which hosts have logins, or which is the first.
		for _, rule := range slices.Concat(t.AreaRoutes(), t.CompiledRoutes()) {
			for c := range f.clientsOf(rule) {
				sources[c.source] = true
			}
			for _, a := range rule.Auth {
				if a.Login != nil {
					next.add(f.newMethod(rule, a.Login), t)
				}
			}
		}
	}
	for name, all := range next.claims {
		slices.Sort(all)
		next.claims[name] = slices.Compact(all)
	}
	f.inUse.Store(next)
	f.providers.retain(sources)
}

func (r *registry) add(m *method, t *routetable.Table) {
	r.methods = append(r.methods, m)
	r.claims[m.name] = append(append(r.claims[m.name], m.needed...), t.TenantClaims()...)
	if m.spec.AccessTokenHeader != "" {
		r.passesToken[m.name] = true
	}
}

// forHost returns the methods of the routes that serve a canonical host.
func (r *registry) forHost(host []byte) (found []*method) {
	name := string(host)
	covers := func(pattern string) bool {
		suffix, isWildcard := strings.CutPrefix(strings.ToLower(pattern), "*")
		return suffix == name || (isWildcard && strings.HasSuffix(name, suffix))
	}
	for _, m := range r.methods {
		if hosts := m.rule.Spec.Hosts; len(hosts) == 0 || slices.ContainsFunc(hosts, covers) {
			found = append(found, m)
		}
	}
	return found
}

// find returns the method of a route with this name, or nil.
func (r *registry) find(route, name string) *method {
	for _, m := range r.methods {
		if m.name == name && m.rule.Name == route {
			return m
		}
	}
	return nil
}

// clientsOf yields the client of each of the rule's methods that belong to this feature.
func (f *logins) clientsOf(rule *routetable.CompiledRoute) iter.Seq[client] {
	return func(yield func(client) bool) {
		for _, a := range rule.Auth {
			if a.Login != nil && !yield(f.loginClient(rule, a.Login)) {
				return
			}
			if a.Introspect != nil && !yield(f.introspectionClient(rule, a.Introspect)) {
				return
			}
		}
	}
}

// lacks asks no provider, so that a provider's outage cannot hold up a change.
func (f *logins) lacks(rules []*routetable.CompiledRoute) (all []api.Mistake) {
	for _, rule := range rules {
		for c := range f.clientsOf(rule) {
			object := rule.Spec.ID().String()
			field := "auth." + c.kind + ".client_secret"
			if secret, err := c.secret(); err != nil {
				all = append(all, api.Mistake{Object: object, Field: field, Detail: err.Error()})
			} else if secret.Issuer == "" && !c.hasProgramsSecret() {
				all = append(all, api.Mistake{
					Object:  object,
					Field:   field,
					Detail:  secretNotBound + c.secretOwner(),
					Warning: true,
				})
			}
			if _, _, err := f.providers.loadCAs(c.CA); err != nil {
				all = append(all, api.Mistake{Object: object, Field: "auth." + c.kind + ".ca", Detail: err.Error()})
			}
			if c.kind == "login" && f.isCutOff() {
				warning := api.Mistake{Object: object, Field: "auth.login", Detail: keysNotShared, Warning: true}
				all = append(all, warning)
			}
		}
		for _, a := range rule.Auth {
			if err := CheckCookieDomain(a.Login); err != nil {
				all = append(all, api.Mistake{
					Object: rule.Spec.ID().String(),
					Field:  "auth.login.cookie_domain",
					Detail: err.Error(),
				})
			}
		}
	}
	return all
}

// CheckCookieDomain returns an error if the cookie_domain of l is a public suffix. l may be nil. The check is not part
// of routetable's validation, because the list of public suffixes grows, and a stored table must stay valid.
func CheckCookieDomain(l *loginspec.Login) error {
	if l == nil || !strings.Contains(l.Domain(), ".") { // the validation rejects a top-level domain
		return nil
	}
	if suffix, _ := publicsuffix.PublicSuffix(l.Domain()); suffix == l.Domain() {
		return fmt.Errorf(
			"browsers accept no cookie for %s, because it is a public suffix: use your own domain below it",
			suffix,
		)
	}
	return nil
}

const secretNotBound = "whoever can change routes can have this secret sent to a server of their own: store it with meshgw secret put --issuer "

const keysNotShared = "a login is only valid at the node that began it, because cookie keys are shared only over encrypted gossip: set --keyring on all nodes"

// isCutOff reports whether there are other nodes, which cannot get the keys of this node.
func (f *logins) isCutOff() bool { return !f.cfg.SharesKeys && len(f.node.Mesh.Nodes()) > 1 }

func (f *logins) missing(rule *routetable.CompiledRoute) string {
	var reasons []string
	for c := range f.clientsOf(rule) {
		if _, err := c.secret(); err != nil {
			reasons = append(reasons, c.kind+": "+err.Error())
		} else if why := f.providers.whyUnusable(c.source); why != "" {
			reasons = append(reasons, c.kind+": "+why)
		}
	}
	return strings.Join(reasons, "; ")
}

func (f *logins) problems() []string {
	all := f.providers.problems()
	if len(f.inUse.Load().methods) > 0 && f.isCutOff() {
		all = append(all, keysNotShared)
	}
	return all
}

func (f *logins) run(ctx context.Context) {
	var all sync.WaitGroup
	all.Go(func() { f.keys.Run(ctx) })
	all.Go(func() { f.providers.run(ctx) })
	all.Go(func() { f.sendRevocations(ctx) })
	loop.Every(ctx, time.Minute, func(time.Time) {
		now := f.node.Now()
		f.ended.dropOld()
		f.sessions.Sweep(now)
		f.tokens.Sweep(now)
		f.logouts.Sweep(now)
		f.links.Sweep(now)
		f.asked.latest.Sweep(now)
		f.performed.latest.Sweep(now)
	})
	all.Wait()
}

func (f *logins) count(event string, ok bool) {
	result := "failed"
	if ok {
		result = "ok"
	}
	f.events.WithLabelValues(event, result).Inc()
}
