package login

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/pemfile"
)

const (
	discoverEvery   = time.Hour // this also drops the signing keys that a provider has withdrawn
	discoverRetry   = 5 * time.Second
	failureShownFor = 5 * time.Minute // how long the status shows a failure, unless a later call succeeds
	maxCAFile       = 1 << 20         // bytes; all the CAs of a system take a quarter of this
)

// providers loads the discovery documents of the providers in use, and remembers how calls to them have ended. It is
// safe for concurrent use.
type providers struct {
	node    *feature.Host
	cfg     Config
	loading singleflight.Group
	changed chan struct{}

	mu           sync.Mutex
	bySource     map[source]discovery
	failures     map[callKey]failure
	secretInBody map[callKey]bool // how the provider has last accepted the client's secret
}

// discovery is the state of one source. The last good document stays in use while err is set.
type discovery struct {
	provider *provider
	loaded   time.Time
	cas      []byte // the content of source.CA at that time
	err      error
	tried    time.Time
}

// callKey identifies the calls of one client for one method of authentication.
type callKey struct {
	source
	client, method string
}

type failure struct {
	reason string
	at     time.Time
}

func newProviders(node *feature.Host, cfg Config) *providers {
	return &providers{
		node:         node,
		cfg:          cfg,
		changed:      make(chan struct{}, 1),
		bySource:     map[source]discovery{},
		failures:     map[callKey]failure{},
		secretInBody: map[callKey]bool{},
	}
}

// retain sets the sources in use.
func (ps *providers) retain(inUse map[source]bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	maps.DeleteFunc(ps.bySource, func(s source, _ discovery) bool { return !inUse[s] })
	maps.DeleteFunc(ps.failures, func(key callKey, f failure) bool {
		return !inUse[key.source] || time.Since(f.at) > failureShownFor
	})
	maps.DeleteFunc(ps.secretInBody, func(key callKey, _ bool) bool { return !inUse[key.source] })
	for s := range inUse {
		if _, known := ps.bySource[s]; !known {
			ps.bySource[s] = discovery{}
			loop.Wake(ps.changed)
		}
	}
}

// get returns the provider of a source. It waits only for the first attempt to load the discovery document.
func (ps *providers) get(from source) (*provider, error) {
	d := ps.state(from)
	if d.tried.IsZero() {
		d = ps.load(context.Background(), from)
	}
	if d.provider == nil {
		return nil, d.err
	}
	return d.provider, nil
}

func (ps *providers) state(from source) discovery {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.bySource[from]
}

// run loads the documents that are missing or old, or whose CAs have changed, until ctx ends.
func (ps *providers) run(ctx context.Context) {
	var loading sync.WaitGroup
	defer loading.Wait()
	for {
		ps.mu.Lock()
		all := maps.Clone(ps.bySource)
		ps.mu.Unlock()
		var again <-chan time.Time
		for from, d := range all {
			cas, _ := ps.readCAs(from.CA) // load reports the error
			if d.err != nil || time.Since(d.loaded) > discoverEvery || !bytes.Equal(cas, d.cas) {
				loading.Go(func() { ps.load(ctx, from) })
			}
		}
		if len(all) > 0 {
			again = time.After(discoverRetry)
		}
		select {
		case <-ctx.Done():
			return
		case <-ps.changed:
		case <-again:
		}
	}
}

func (ps *providers) load(ctx context.Context, from source) discovery {
	result, _, _ := ps.loading.Do(fmt.Sprintf("%q", from), func() (any, error) {
		var found *provider
		cas, roots, err := ps.loadCAs(from.CA)
		if err == nil {
			found, err = discover(ctx, from, newHTTPClient(ps.cfg.Transport(roots)))
		}
		ps.mu.Lock()
		defer ps.mu.Unlock()
		d, inUse := ps.bySource[from]
		if err == nil {
			d = discovery{provider: found, loaded: time.Now(), cas: cas}
		} else if d.err == nil && ctx.Err() == nil {
			ps.node.Log.Error().
				Err(err).
				Str("issuer", from.Issuer).
				Msg("could not load the discovery document of a login provider, will try again")
		}
		d.err = err
		d.tried = time.Now()
		if inUse {
			ps.bySource[from] = d
		}
		return d, nil
	})
	return result.(discovery)
}

// loadCAs returns the content and the certificates of a file or secret. Both are nil if path is empty.
func (ps *providers) loadCAs(path string) (content []byte, roots *x509.CertPool, err error) {
	if path == "" {
		return nil, nil, nil
	}
	content, err = ps.readCAs(path)
	if err == nil {
		roots, err = pemfile.Pool(path, func(string) ([]byte, error) { return content, nil })
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read CA: %w", err)
	}
	return content, roots, nil
}

func (ps *providers) readCAs(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	secrets := files.Secrets(func(name string) ([]byte, uint64, bool) {
		content, _, ok := ps.cfg.Secret(name)
		return content, 0, ok
	})
	return secrets.Read(path, maxCAFile)
}

// secretStyle returns whether the provider has accepted a client's secret in the body of a request, as opposed to a
// header. isKnown is false until a call has succeeded.
func (ps *providers) secretStyle(key callKey) (inBody, isKnown bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	inBody, isKnown = ps.secretInBody[key]
	return inBody, isKnown
}

func (ps *providers) setSecretStyle(key callKey, inBody bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.secretInBody[key] = inBody
}

// record notes how a call for a client has ended, and logs a failure once a minute. The caller passes only
// failures that an operator has to look into.
func (ps *providers) record(c client, err error) {
	now := time.Now()
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if err == nil {
		delete(ps.failures, c.key())
		return
	}
	if last := ps.failures[c.key()]; now.Sub(last.at) > time.Minute {
		ps.node.Log.Error().
			Err(err).
			Str("issuer", c.Issuer).
			Str("route", c.rule.Name).
			Msg("a call to a login provider failed")
		ps.failures[c.key()] = failure{err.Error(), now}
	}
}

// whyUnusable returns why a provider has never been loaded, or the empty string.
func (ps *providers) whyUnusable(from source) string {
	if d := ps.state(from); d.provider == nil && d.err != nil {
		return describeDiscovery(from, d.err)
	}
	return ""
}

// problems describes the recent failures of the providers that have been loaded.
func (ps *providers) problems() (all []string) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for from, d := range ps.bySource {
		if d.provider != nil && d.err != nil {
			all = append(all, describeDiscovery(from, d.err)+"; the previous document stays in use")
		}
	}
	for key, last := range ps.failures {
		if time.Since(last.at) < failureShownFor {
			const format = "%s: the last call to %s for the client %s failed: %s"
			all = append(all, fmt.Sprintf(format, key.method, key.Issuer, key.client, last.reason))
		}
	}
	slices.Sort(all)
	return all
}

func describeDiscovery(from source, err error) string {
	if from.document == "" {
		return fmt.Sprintf("%s cannot be asked: %v", from.Issuer, err)
	}
	return fmt.Sprintf("the discovery document of %s cannot be loaded: %v", from.Issuer, err)
}
