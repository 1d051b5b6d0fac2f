package usage

import (
	"context"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/routetable"
)

// reviewInterval is how often Run looks for counts without a name, and for a new day or secret.
const reviewInterval = 5 * time.Second

// longestPause bounds how long a purchase waits for Run after the amounts of all tenants were computed.
const longestPause = 2 * time.Second

// StoredTenants are the tenants that the mesh keeps outside the route table. tenants.Store describes the methods.
type StoredTenants interface {
	Identities() []*routetable.CompiledTenant
	WithOwnQuotas(at time.Time) []*routetable.CompiledTenant
	Spans(name string, from, until time.Time) []api.TenantSpan
	QuotaEdits() uint64
}

// Config has what Statements needs from its node.
type Config struct {
	Limiter *limits.Limiter
	Books   *books.Books
	Stored  StoredTenants

	// Tables returns the route table in service, followed by the table on trial if there is one.
	Tables func() []*routetable.Table
}

// Statements connects the ledger to today's tenants and routes. It is safe for concurrent use.
type Statements struct {
	cfg     Config
	changed chan struct{}

	mu      sync.Mutex // held while the own quotas are computed, and guards the rest
	applied quotaInputs
	prepaid prepaidTenants
}

// quotaInputs is all that the keys and amounts of own quotas depend on.
type quotaInputs struct {
	edits        uint64
	inUse, trial *routetable.Table
	secret       *quota.Secret
	day          time.Time
}

// New returns the statements of a node.
func New(cfg Config) *Statements {
	return &Statements{cfg: cfg, changed: make(chan struct{}, 1), prepaid: prepaidTenants{}}
}

// NameCounts reconstructs the headings that are missing. A starting node calls it before it applies a route file.
func (s *Statements) NameCounts() { s.cfg.Books.NameAll(s.candidates) }

// Changed tells Run that tenants or tables may have changed. It does not block.
func (s *Statements) Changed() { loop.Wake(s.changed) }

// Run keeps the own quotas in force and names counts, until ctx ends.
func (s *Statements) Run(ctx context.Context) {
	review := time.NewTicker(reviewInterval)
	defer review.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
		case <-review.C:
			s.cfg.Books.NameOverdue(s.candidates)
		}
		began := time.Now()
		if s.ApplyOwnQuotas() {
			loop.Pause(ctx, min(9*time.Since(began), longestPause)) // leaves most of the time to requests
		}
	}
}

// ApplyOwnQuotas tells the limiter the amounts of the tenants with their own quotas or with credits. It returns false
// if the limiter already has them.
func (s *Statements) ApplyOwnQuotas() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Limiter.WallTime()
	tables := s.cfg.Tables()
	inputs := quotaInputs{
		edits:  s.cfg.Stored.QuotaEdits(),
		inUse:  tables[0],
		trial:  tables[len(tables)-1],
		secret: s.cfg.Limiter.Secret(),
		day:    now.UTC().Truncate(24 * time.Hour),
	}
	if inputs == s.applied || inputs.edits == 0 {
		return false
	}
	s.applied.edits = inputs.edits
	common := prepaidInputs{secret: inputs.secret, billed: billedLimits(tables), now: now, isNew: inputs != s.applied}
	s.applied = inputs
	s.cfg.Books.SetOwnAmounts(ownAmounts(inputs.secret, common.billed, s.cfg.Stored, now))
	s.cfg.Books.SetPrepaid(s.prepaid.update(s.cfg.Stored, common))
	return true
}
