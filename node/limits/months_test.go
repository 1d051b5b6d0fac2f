package limits

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota"
	"github.com/meshgw/meshgw/quota/billing"
)

// fleet is three nodes that can restart from their disks. It imitates gossip, and lets a test move the wall clocks.
type fleet struct {
	t     *testing.T
	dirs  [3]*datadir.Dir
	ahead [3]atomic.Int64 // of each node's wall clock, in nanoseconds

	mu     sync.Mutex // guards the rest
	runs   [3]*run
	limits []*quota.Limit
}

// run is one process of a node.
type run struct {
	*Limiter
	fleet  *fleet
	member Member // guarded by fleet.mu
	stop   func()
}

// newFleet starts three nodes whose clocks show wallTime.
func newFleet(t *testing.T, wallTime time.Time, limits ...*quota.Limit) *fleet {
	t.Helper()
	f := &fleet{t: t, limits: limits}
	f.setClocks(wallTime, 0)
	for i := range f.dirs {
		f.dirs[i] = openTestDir(t)
		f.start(i)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var repairs sync.WaitGroup
	repairs.Go(func() {
		for ctx.Err() == nil {
			time.Sleep(4 * time.Second)
			f.repair()
		}
	})
	t.Cleanup(func() {
		cancel()
		repairs.Wait()
		for _, r := range f.alive() {
			r.stop()
		}
	})
	time.Sleep(time.Minute)
	return f
}

// setClocks sets the first clock to wallTime, and the last clock to spread after that. It first lets the nodes finish
// what is due, because a seal that has read the old time would make the next requests look hours old.
func (f *fleet) setClocks(wallTime time.Time, spread time.Duration) {
	synctest.Wait()
	for i := range f.ahead {
		f.ahead[i].Store(int64(time.Until(wallTime) + spread*time.Duration(i)/2))
	}
}

func (f *fleet) alive() (all []*run) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.runs {
		if r != nil && r.member.State == quota.Alive {
			all = append(all, r)
		}
	}
	return all
}

// start starts a node, which fetches the state of the others before it serves.
func (f *fleet) start(i int) {
	clock := func() time.Time { return time.Now().Add(time.Duration(f.ahead[i].Load())) }
	state, err := OpenState(f.dirs[i], clock, zerolog.Nop())
	if err != nil {
		f.t.Fatal(err)
	}
	id := datadir.Identity{ID: fmt.Sprint(i), Incarnation: 1}
	if f.runs[i] != nil {
		id.Incarnation += f.runs[i].member.Incarnation
	}
	r := &run{fleet: f, member: Member{Name: id.ID, Member: quota.Member{ID: NodeID(id.ID), Incarnation: id.Incarnation}}}
	r.Limiter = newLimiter(id, r, state)
	for _, other := range f.alive() {
		r.fetchFrom(other)
	}
	r.Configure(f.limits)
	ctx, cancel := context.WithCancel(context.Background())
	r.stop = func() {
		cancel()
		<-r.ended
	}
	f.mu.Lock()
	f.runs[i] = r
	f.mu.Unlock()
	go runWithMonitor(ctx, r.Limiter)
	time.Sleep(settledAfter)
}

// shutDown stops a node in good order.
func (f *fleet) shutDown(i int) {
	r := f.runs[i]
	r.Retire()
	time.Sleep(2 * time.Second)
	r.stop()
	for _, other := range f.alive() {
		other.fetchFrom(r)
	}
	f.mu.Lock()
	r.member.State = quota.Left
	f.mu.Unlock()
	time.Sleep(settledAfter)
}

func (f *fleet) configure(limits ...*quota.Limit) {
	f.limits = limits
	for _, r := range f.alive() {
		r.Configure(limits)
	}
}

func (f *fleet) repair() {
	for _, r := range f.alive() {
		for _, other := range f.alive() {
			r.fetchFrom(other)
		}
	}
}

func (r *run) fetchFrom(other *run) {
	if err := errors.Join(fetch(r.state, other.state), fetch(r.state.books, other.state.books)); err != nil {
		r.fleet.t.Error(err)
	}
}

func fetch(to, from saved.RowState) error {
	digest := to.Digest()
	if bytes.Equal(digest, from.Digest()) {
		return nil
	}
	data, err := from.Delta(digest)
	if err != nil {
		return err
	}
	return to.Merge(data)
}

func (r *run) Members() (all []Member) {
	r.fleet.mu.Lock()
	defer r.fleet.mu.Unlock()
	for _, other := range r.fleet.runs {
		if other != nil {
			all = append(all, other.member)
		}
	}
	return all
}

func (r *run) Send(member string, data []byte) {
	r.fleet.mu.Lock()
	defer r.fleet.mu.Unlock()
	for _, other := range r.fleet.runs {
		if other != nil && other.member.Name == member {
			data := bytes.Clone(data)
			time.AfterFunc(time.Millisecond, func() { other.Receive(data) })
		}
	}
}

func (r *run) RefusesConnection(context.Context, string) bool { return false }
func (r *run) MayCreateSecret(time.Duration) bool             { return r.member.Name == "0" }
func (r *run) Push()                                          {} // repair finds the changes

func (*run) Region() string { return "" }

func (*run) SendToService(_, _ string, _ []byte) {}

// Peers returns no peers, so only gossip replicates the ledger.
func (*run) Peers() []books.Peer { return nil }

func (*run) Call(context.Context, string, string, []byte) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

// sendAll has each tenant send some requests in turn, and adds the admitted requests to its count. The tenants use all
// running nodes, and send 10,000 requests a second together.
func (f *fleet) sendAll(l *quota.Limit, admitted []int, requests int) {
	f.send(l, admitted, func(int) int { return requests }, func(r *run, tenant int) quota.Key { return r.keyOf(l, tenant) })
}

// send is like sendAll, but lets the tenants differ in their requests and keys.
func (f *fleet) send(l *quota.Limit, admitted []int, requestsOf func(tenant int) int, keyOf func(*run, int) quota.Key) {
	nodes := f.alive()
	var clients sync.WaitGroup
	for tenant := range admitted {
		requests := requestsOf(tenant)
		clients.Go(func() {
			for i := range requests {
				r := nodes[(tenant+i)%len(nodes)]
				ask := quota.Cost{Limit: l, Key: keyOf(r, tenant)}
				d := r.Take([]quota.Cost{ask})
				if d.Verdict == quota.Wait {
					d = r.Wait(d.Ticket, func() bool { return false }, nil)
				}
				if d.Verdict == quota.Allow {
					admitted[tenant]++
					billing.Add(r, &ask, 1)
				}
			}
		})
		if (tenant+1)%100 == 0 {
			time.Sleep(10 * time.Millisecond * time.Duration(requests))
		}
	}
	clients.Wait()
	time.Sleep(time.Second)
}

func (r *run) keyOf(l *quota.Limit, tenant int) quota.Key { return r.Key(l, fmt.Append(nil, tenant)) }

// wantCounts checks that each node knows what each tenant has been admitted.
func (f *fleet) wantCounts(when string, l *quota.Limit, admitted []int) {
	f.t.Helper()
	time.Sleep(2 * recordsInterval)
	for _, r := range f.alive() {
		for tenant, want := range admitted {
			if got := r.Used(l, r.keyOf(l, tenant)); got != int64(want) {
				f.t.Fatalf("%s, node %s counts %d requests of tenant %d, want %d", when, r.member.Name, got, tenant, want)
			}
		}
	}
}

func monthly(amount float64) *quota.Limit {
	return &quota.Limit{Name: "month", Burst: amount, Monthly: true, Hold: quota.HoldAuto, Isolated: 0.5}
}

var newYear = time.Date(2027, 1, 1, 0, 10, 0, 0, time.UTC)

func TestTenantsKeepTheirMonthThroughRestarts(t *testing.T) {
	tenants, active := 200, 100
	if os.Getenv("MESHGW_FULL") == "1" {
		tenants, active = 100_000, 1000
	}
	synctest.Test(t, func(t *testing.T) {
		l := monthly(1000)
		f := newFleet(t, newYear, l)
		admitted := make([]int, tenants)
		f.sendAll(l, admitted, 1)
		for range 10 {
			for i := range f.runs {
				f.shutDown(i)
				f.sendAll(l, admitted[:active], 1)
				f.start(i)
			}
			f.sendAll(l, admitted[:active], 1)
		}
		if least := slices.Min(admitted[:active]); least != 41 {
			t.Errorf("a tenant got %d of its 41 requests", least)
		}
		f.wantCounts("after ten rolling restarts", l, admitted)

		stale := f.runs[0].state.books.File().Snapshot()
		time.Sleep(2 * endInterval)
		if err := f.runs[1].state.books.Merge(stale); err != nil {
			t.Fatal(err)
		}
		f.wantCounts("after the old batches have returned", l, admitted)
		time.Sleep(2 * endInterval)
		for i, r := range f.runs {
			saved, inUse := r.state.records(), r.engine.Records(nil)
			if len(saved)+len(inUse) > 0 {
				t.Errorf("node %d has %d saved records, and %d in use, want none", i, len(saved), len(inUse))
			}
		}

		f.setClocks(newYear.AddDate(0, 0, 30), 0)
		time.Sleep(recordsInterval)
		for i := range f.runs {
			f.shutDown(i)
		}
		for i := range f.runs {
			f.start(i)
		}
		f.wantCounts("after 30 days and a restart of all nodes", l, admitted)
	})
}

func TestEachTenantGetsOneNewQuotaWhenClocksDiffer(t *testing.T) {
	tenants := 100
	if os.Getenv("MESHGW_FULL") == "1" {
		tenants = 100_000
	}
	synctest.Test(t, func(t *testing.T) {
		l := monthly(2)
		f := newFleet(t, newYear, l)
		admitted := make([]int, tenants)
		f.sendAll(l, admitted, 2)
		february := time.Date(2027, time.February, 1, 0, 0, 0, 0, time.UTC)
		f.setClocks(february.Add(-time.Minute), time.Minute)
		for range 3 { // one, two and three nodes are in February
			next := time.After(31 * time.Second)
			f.sendAll(l, admitted, 3)
			<-next
		}
		if least, most := slices.Min(admitted), slices.Max(admitted); least != 4 || most != 4 {
			t.Errorf("tenants got %d to %d requests in two months, want 4", least, most)
		}

		f.setClocks(february.AddDate(0, 1, 0).Add(2*time.Hour), time.Minute)
		time.Sleep(2 * recordsInterval)
		for i, r := range f.runs {
			if got, _ := r.state.books.Size(); got != tenants {
				t.Errorf("in March, node %d has %d counts, want only the %d of February", i, got, tenants)
			}
		}
	})
}

func TestAMonthOutlastsADeployWithoutItsLimit(t *testing.T) {
	for _, isLocal := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			l := monthly(100)
			l.Local = isLocal
			f := newFleet(t, newYear, l)
			f.sendAll(l, []int{0}, 6)
			f.configure()
			for _, days := range []int{3, 6} {
				f.setClocks(newYear.AddDate(0, 0, days), 0)
				time.Sleep(2 * recordsInterval)
				for i := range f.runs {
					f.shutDown(i)
					f.start(i)
				}
			}
			f.configure(l)
			want := 6
			if isLocal {
				want /= len(f.runs)
			}
			f.wantCounts("after the limit is back", l, []int{want})
		})
	}
}

func TestAResetGivesATenantItsMonthBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := monthly(10)
		f := newFleet(t, newYear, l)
		for i := range f.runs {
			f.sendAll(l, []int{0}, 4)
			f.shutDown(i)
			f.start(i)
		}
		if _, err := f.runs[0].Reset(l, f.runs[0].keyOf(l, 0)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(settledAfter)
		admitted := []int{0}
		f.sendAll(l, admitted, 3)
		for _, days := range []int{10, 20} {
			for i := range f.runs {
				f.shutDown(i)
				f.start(i)
			}
			f.setClocks(newYear.AddDate(0, 0, days), 0)
			f.wantCounts("after the reset", l, []int{3})
		}
		f.sendAll(l, admitted, 12)
		if admitted[0] != 10 {
			t.Errorf("%d requests were admitted after the reset, want 10", admitted[0])
		}
	})
}

func TestOtherKeysDoNotDisplaceMonthlyResets(t *testing.T) {
	now, l, m := noon, daily(), monthly(1000)
	s := stateOf(&now, l)
	s.SetQuotas([]*quota.Limit{l, m})
	records := []quota.Record{monthlyReset(m, 0, now)}
	for i := range maxRecords {
		records = append(records, usageOf(l, i, 50, now))
	}
	s.AddRecords(records)
	if dropped := s.Sweep(); len(dropped) == 0 || s.countRecords().monthly != 1 {
		t.Errorf("%d records were dropped, and %+v are left", len(dropped), s.countRecords())
	}
}

// BenchmarkUsed measures the query for one tenant. The number of tenants should not matter.
func BenchmarkUsed(b *testing.B) {
	for _, tenants := range []int{1000, 100_000} {
		b.Run(fmt.Sprint(tenants, " tenants"), func(b *testing.B) {
			l := monthly(1000)
			r := &run{Limiter: newLimiter(datadir.Identity{ID: "a", Incarnation: 1}, nil, newState(time.Now))}
			r.Configure([]*quota.Limit{l})
			for tenant := range tenants {
				r.Count(l, r.keyOf(l, tenant), 7)
			}
			for i := 0; b.Loop(); i++ {
				if got := r.Used(l, r.keyOf(l, i%1000)); got != 7 {
					b.Fatalf("got %d, want 7", got)
				}
			}
		})
	}
}

func TestARefundGoesToTheMonthOfItsReservation(t *testing.T) {
	for _, day := range []string{"2027-02-28", "2027-12-31", "2028-02-29"} {
		synctest.Test(t, func(t *testing.T) {
			lastDay, err := time.Parse(time.DateOnly, day)
			if err != nil {
				t.Fatal(err)
			}
			l := monthly(10_000)
			l.Reserves = true
			f := newFleet(t, lastDay.Add(24*time.Hour-2*time.Minute), l)
			r := f.runs[1]
			call := func(key quota.Key, charge quota.Charge, cost int64) {
				d := r.Take([]quota.Cost{{Limit: l, Key: key, Charge: charge, Amount: cost}})
				if d.Verdict == quota.Wait {
					r.Wait(d.Ticket, func() bool { return false }, nil)
				}
			}
			lastMonth := r.keyOf(l, 0)
			call(lastMonth, quota.ChargeReservation, 9000)
			time.Sleep(2 * time.Minute)
			call(r.keyOf(l, 0), quota.ChargeReservation, 5000)
			call(lastMonth, quota.ChargeCallAlways, -8000)
			time.Sleep(time.Second)
			var used []float64
			for _, key := range []quota.Key{lastMonth, r.keyOf(l, 0)} {
				most := 0.0
				for _, node := range f.alive() {
					most = max(most, node.engine.Used(node.now(), node.WallTime(), l, key))
				}
				used = append(used, most)
			}
			if !slices.Equal(used, []float64{1000, 5000}) {
				t.Errorf("after %s, the pools of both months have used %v, want 1000 and 5000", day, used)
			}
		})
	}
}
