package tokens

import (
	"context"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/part"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/keystore"
)

// StateName identifies the stored tokens in gossip.
const StateName = "admin-tokens"

// confirmService is the service by which a node learns that another node has saved a change. The request has the
// entries of the change.
const confirmService = "admin-tokens"

// Bounds of the state. A revocation ignores them.
const (
	maxActive  = 5000
	maxEntries = 100_000
	maxBytes   = 64 << 20
	maxRecord  = 32 << 10 // enough for a rule with a chain of CAs and a few hundred values
	maxKey     = 128
)

// issuerInterval is how soon a node stops fetching the keys of an issuer whose last rule has expired.
const issuerInterval = time.Minute

// Config has what a Store needs from its node.
type Config struct {
	Now  func() time.Time
	Log  zerolog.Logger
	Mesh confirm.Mesh
	Keys IssuerKeys

	// CheckUpgraded returns an *api.Problem while a member of the mesh would ignore a feature.
	CheckUpgraded func(feature string) error
}

// IssuerKeys fetches and renews the public keys of identity providers. keystore.Store documents the methods.
type IssuerKeys interface {
	IssuerKeys(keystore.Issuer) *auth.Keys
	IssuerError(keystore.Issuer) error
	SetIssuers([]keystore.Issuer)
}

// Store is this node's replica of the stored tokens and rules. It implements gossip.State, and is safe for concurrent
// use.
type Store struct {
	*saved.Map
	cfg     Config
	changed chan struct{}

	mu    sync.RWMutex // guards index, and is held while entries are merged
	index *index
}

// New returns an empty Store. The node's table of states opens and runs its file.
func New(cfg Config) *Store {
	s := &Store{cfg: cfg, changed: make(chan struct{}, 1), index: newIndex()}
	// The map has room for the revocation of every token, even after both sides of a partition have reached the bounds.
	bounds := owned.Bounds{Entries: 2 * maxEntries, Key: maxKey, Content: maxRecord, Bytes: 2 * maxBytes}
	s.Map = saved.NewMap(saved.MapConfig{
		File:    "admin-tokens.snapshot",
		Values:  owned.NewMap(bounds, func(string, []byte) error { return nil }), // the index copes with any entry
		Now:     cfg.Now,
		Merge:   s.merge,
		Changed: func() { loop.Wake(s.changed) },
	})
	return s
}

// Part returns what the stored tokens add to a node.
func (s *Store) Part() part.Part {
	return part.Part{
		Name:     "admin-tokens",
		States:   []saved.Row{s.Row()},
		Services: map[string]part.Service{confirmService: s.serveConfirm},
		Calls:    s.calls(),
		Run:      s.run,
		Findings: s.findings,
	}
}

// Row returns the row of the stored tokens in the table of states.
func (s *Store) Row() saved.Row {
	return saved.Row{
		Name:        StateName,
		State:       s,
		File:        s.File,
		Guards:      true, // a damaged file may have had a revocation
		BeforeReady: true,
		Backup:      saved.NotBackedUp, // a restore would bring revoked tokens back
	}
}

// List returns all tokens and rules, ordered by name and then by age.
func (s *Store) List() []api.AdminToken { return describeAll(s.all(), s.cfg.Now()) }

// merge applies a change from this node, another node or the disk.
func (s *Store) merge(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed, err := s.Values().Merge(data)
	for _, entry := range changed {
		s.index.update(s.Values(), entry)
	}
	return err
}

func (s *Store) serveConfirm(entries []byte) ([]byte, error) { return nil, s.Accept(entries) }

// run saves each change from another node at once, because it may be a revocation. It also has the keys of the rules'
// issuers fetched before anybody needs them.
func (s *Store) run(ctx context.Context) {
	tick := time.NewTicker(issuerInterval)
	defer tick.Stop()
	for {
		s.cfg.Keys.SetIssuers(issuersOf(s.activeRules(s.cfg.Now())))
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-s.changed:
			_ = s.File.Flush() // the file retries, and reports the error
		}
	}
}

func (s *Store) find(key string) (token, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.index.find(key)
}

func (s *Store) all() []token { return s.matching(func(token) bool { return true }) }

func (s *Store) matching(isWanted func(token) bool) []token {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.index.list(s.index.records, isWanted)
}

func (s *Store) activeRules(now time.Time) []token {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.index.list(s.index.rules, func(t token) bool { return t.isActive(now) })
}
