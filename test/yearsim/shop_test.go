package yearsim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/limits"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/node/members/reach"
	"github.com/meshgw/meshgw/node/tenants"
	"github.com/meshgw/meshgw/node/tenants/usage"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

var asOperator = api.TenantOptions{By: api.Caller{Role: api.RoleWrite}}

// A shop has the parts of three nodes that count credits, with their disks and their timers. They exchange their states
// only in meet, and each limiter decides by itself. It needs virtual time.
type shop struct {
	t     *testing.T
	table *routetable.Table
	disks []string
	nodes []*shopNode

	days      int // since began
	startedAt time.Time
	starts    uint32
	cancel    context.CancelFunc
	running   sync.WaitGroup
}

type shopNode struct {
	shop       *shop
	name       string
	dir        *datadir.Dir
	tenants    *tenants.Store
	limiter    *limits.Limiter
	books      *books.Books
	statements *usage.Statements
	rows       []saved.Row
	rates      map[string]*quota.Limit
}

func newShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{t: t, disks: []string{t.TempDir(), t.TempDir(), t.TempDir()}}
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(creditRoutes)})
	s.must(err)
	table, problems := routetable.Compile(file.Spec)
	s.must(problems.Err())
	s.table = table
	return s
}

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) now() time.Time { return began.AddDate(0, 0, s.days).Add(time.Since(s.startedAt)) }

// start starts the nodes from their disks at midnight, and lets them meet.
func (s *shop) start() {
	s.startedAt = time.Now()
	s.starts++
	for _, disk := range s.disks {
		s.nodes = append(s.nodes, s.open(disk))
	}
	time.Sleep(time.Hour) // a process deletes no statements in its first hour
	s.exchange(s.nodes)   // a new node fetches the secret before it runs
	var ctx context.Context
	ctx, s.cancel = context.WithCancel(s.t.Context())
	for _, n := range s.nodes {
		s.running.Go(func() { n.limiter.Run(ctx) })
	}
	s.meet(s.nodes)
}

func (s *shop) stop() {
	s.cancel()
	s.running.Wait()
	for _, n := range s.nodes {
		s.must(n.tenants.File.Flush())
		n.dir.Close()
	}
	s.nodes = nil
}

func (s *shop) open(disk string) *shopNode {
	log := zerolog.Nop()
	n := &shopNode{shop: s, name: "node-" + filepath.Base(disk), rates: map[string]*quota.Limit{}}
	var err error
	n.dir, err = datadir.Open(disk, log)
	s.must(err)
	state, err := limits.OpenState(n.dir, s.now, log)
	s.must(err)
	n.books = state.Books()
	id := datadir.Identity{ID: n.name, Node: n.name, Incarnation: s.starts}
	n.limiter = limits.Config{Reach: reach.NewMonitor(alone{})}.New(id, alone{id, s.starts == 1 && len(s.nodes) == 0}, state, log)
	var all []*quota.Limit
	for _, rule := range append(s.table.Limits()[0].OwnRates(), s.table.Limits()[0]) {
		rate := limits.RateOf(rule)
		rate.ByTenant = true
		rate.Hold = quota.HoldAuto
		n.rates[rule.Name] = rate
		all = append(all, rate)
	}
	n.limiter.Configure(all)

	tables := func() []*routetable.Table { return []*routetable.Table{s.table} }
	n.tenants = tenants.New(tenants.Config{Now: s.now, Log: log, Tables: tables, HasCaughtUp: func() bool { return true }})
	n.tenants.ConfirmWith(confirm.Mesh{Node: n.name, Members: func() []confirm.Member { return []confirm.Member{{Name: n.name}} }})
	s.must(n.tenants.File.Open(saved.Node{Dir: n.dir, List: n.dir.List, Log: log}))
	n.statements = usage.New(usage.Config{Limiter: n.limiter, Books: n.books, Stored: n.tenants, Tables: tables})
	n.rows = slices.Concat(limits.Admin{Limiter: n.limiter}.Part(state).States, n.tenants.Part().States, n.books.Part().States)
	return n
}

// meet lets some nodes exchange all that they have counted, and waits until their limiters follow the ledger.
func (s *shop) meet(nodes []*shopNode) {
	for range 2 {
		time.Sleep(2 * time.Second)
		s.exchange(nodes)
	}
	time.Sleep(3 * time.Second)
}

func (s *shop) exchange(nodes []*shopNode) {
	for _, from := range nodes {
		for _, to := range nodes {
			for i := 0; from != to && i < len(to.rows); i++ {
				own := to.rows[i].State.(state)
				delta, err := from.rows[i].State.(state).Delta(own.Digest())
				s.must(err)
				if delta != nil {
					s.must(own.Merge(delta))
				}
			}
		}
	}
	for _, n := range nodes {
		n.statements.ApplyOwnQuotas()
	}
}

// admit decides on a tenant's request as the proxy does, and counts it if it is allowed.
func (n *shopNode) admit(name string) bool {
	tenant := n.tenants.Find(name)
	rule, key, err := n.limiter.ClientKey(n.shop.table.Limits()[0], tenant, map[string]string{"tenant": name})
	n.shop.must(err)
	n.limiter.Note(key, live.TermsOf(rule, tenant, live.TenantCycle(tenant).PeriodAt(n.shop.now())))
	ask := quota.Cost{Limit: n.rates[rule.Name], Key: key}
	d := n.limiter.Take([]quota.Cost{ask})
	if d.Verdict == quota.Wait {
		d = n.limiter.Wait(d.Ticket, func() bool { return false }, nil)
	}
	if d.Verdict == quota.Allow {
		billing.Add(n.limiter, &ask, 1)
	}
	return d.Verdict == quota.Allow
}

// backUp returns a data directory with the snapshots of the node's states, as a restore leaves it.
func (n *shopNode) backUp() (disk string) {
	disk = n.shop.t.TempDir()
	for _, row := range n.rows {
		open := row.OpenSnapshot
		if open == nil {
			open = func() (saved.Stream, error) { return row.TakeSnapshot().Stream(), nil }
		}
		stream, err := open()
		n.shop.must(err)
		var data []byte
		for _, part := range stream.Parts {
			more, err := io.ReadAll(part)
			n.shop.must(err)
			data = append(data, more...)
		}
		stream.Close()
		n.shop.must(os.WriteFile(filepath.Join(disk, stream.File), data, 0o600))
	}
	return disk
}

// alone is the limits.Mesh and the reach.Network of a node that reaches no other node.
type alone struct {
	id        datadir.Identity
	isFounder bool
}

func (a alone) Members() []limits.Member {
	self := quota.Member{ID: limits.NodeID(a.id.ID), Incarnation: a.id.Incarnation, State: quota.Alive}
	return []limits.Member{{Member: self, Name: a.id.Node}}
}

func (a alone) MayCreateSecret(time.Duration) bool { return a.isFounder }
func (alone) Peers() []books.Peer                  { return nil }
func (alone) Send(string, []byte)                  {}
func (alone) SendToService(string, string, []byte) {}
func (alone) Push()                                {}
func (alone) Region() string                       { return "eu" }

func (alone) Ping(context.Context) map[string]bool           { return nil }
func (alone) RefusesConnection(context.Context, string) bool { return false }
func (alone) MissesAnswers() bool                            { return false }
func (alone) Unheard(time.Time) []string                     { return nil }

func (alone) Call(_ context.Context, node, _ string, _ []byte) ([]byte, error) {
	return nil, fmt.Errorf("call %s: %w", node, errors.ErrUnsupported)
}
