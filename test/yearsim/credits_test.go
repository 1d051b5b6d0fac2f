package yearsim

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/limits/archive"
	"github.com/meshgw/meshgw/quota/billing"
)

const creditRoutes = `
limits: [{name: calls, key: tenant, rate: 0/month, plan_rates: {pro: 10/month}, credits: true}]
routes: [{name: api, plans: [prepaid, pro], auth: {api_key: {}}, limits: calls, respond: {status: 200}}]`

// A customer is what the seller and its payment provider know of a tenant. It uses no code of the gateway.
type customer struct {
	name       string
	billingDay int
	plan       string

	granted, withdrawn int64
	served             map[sale]int64
}

// A sale names the requests that share a quota.
type sale struct {
	period int // in months since the year 0
	plan   string
}

func (s sale) quota() int64 { return map[string]int64{"pro": 10}[s.plan] }

func (c *customer) saleAt(now time.Time) sale {
	start := now.AddDate(0, 0, 1-c.billingDay)
	return sale{12*start.Year() + int(start.Month()), c.plan}
}

func (c *customer) balance() int64 {
	balance := c.granted - c.withdrawn
	for s, served := range c.served {
		balance -= max(0, served-s.quota())
	}
	return balance
}

// left returns how many requests the customer has a right to.
func (c *customer) left(now time.Time) int64 {
	s := c.saleAt(now)
	return max(0, s.quota()-c.served[s]) + max(0, c.balance())
}

// A totalsCall is a call of the seller's application, which may repeat it at any time.
type totalsCall struct {
	tenant             string
	granted, withdrawn int64
}

// A seller runs a shop with some customers.
type seller struct {
	*shop
	r         *rand.Rand
	customers []*customer
	calls     []totalsCall
}

// For 16 months, customers buy, spend and get refunds, also during partitions. Nodes restart, get empty disks, and are
// restored from a backup after the first months have expired.
func TestBalancesEqualAnIndependentCountForSixteenMonths(t *testing.T) {
	seeds := uint64(1)
	if os.Getenv("MESHGW_FULL") != "" {
		seeds = 50
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { sellForSixteenMonths(t, seed) })
		})
	}
}

func sellForSixteenMonths(t *testing.T, seed uint64) {
	t.Helper()
	s := &seller{shop: newShop(t), r: rand.New(rand.NewPCG(seed, 0))}
	defer s.stop()
	s.start()
	s.signUp()
	first := billing.MonthAt(began)
	isRestored := false
	for round := 0; billing.MonthAt(s.now()) < first+16 || !isRestored; round++ {
		s.stop()
		s.days += 15 + s.r.IntN(15)
		if round%3 == 2 {
			s.disks[s.r.IntN(len(s.disks))] = t.TempDir()
		}
		s.start()
		s.check("after a start")
		if s.r.IntN(2) == 0 {
			s.changePlan()
		}
		s.tradeApart()
		s.check("after a partition")
		s.spendAll(s.customers[round%len(s.customers)])
		if billing.MonthAt(s.now()) >= first+archive.KeptMonths+2 && !isRestored {
			s.loseTheMesh()
			isRestored = true
		}
	}
	for _, n := range s.nodes {
		if n.books.Archive().Has(first) || n.books.Archive().Has(first+1) {
			t.Errorf("%s still has the statements of the first months", n.name)
		}
	}
}

func (s *seller) signUp() {
	for i, day := range []int{1, 1, 15, 28} {
		c := &customer{name: fmt.Sprint("t", i), billingDay: day, plan: []string{"prepaid", "pro"}[i%2], served: map[sale]int64{}}
		s.customers = append(s.customers, c)
		_, err := s.nodes[0].tenants.PutTenant(s.t.Context(), c.name, api.TenantRequest{Plan: c.plan, BillingDay: &day}, asOperator)
		s.must(err)
		s.pay(s.nodes[0], c, 30, 0)
	}
	s.meet(s.nodes)
	for _, c := range s.customers {
		s.serve(s.nodes[0], c, 25)
	}
	s.meet(s.nodes)
}

func (s *seller) pay(n *shopNode, c *customer, purchase, refund int64) {
	c.granted += purchase
	c.withdrawn += refund
	s.calls = append(s.calls, totalsCall{c.name, c.granted, c.withdrawn})
	s.send(n, s.calls[len(s.calls)-1])
}

func (s *seller) send(n *shopNode, call totalsCall) {
	totals := api.TenantCreditsRequest{Limit: "calls", Granted: &call.granted, Withdrawn: &call.withdrawn}
	_, err := n.tenants.SetCredits(s.t.Context(), call.tenant, totals, asOperator)
	s.must(err)
	n.statements.ApplyOwnQuotas()
}

func (s *seller) serve(n *shopNode, c *customer, wanted int64) (served int64) {
	for served < wanted && n.admit(c.name) {
		served++
	}
	c.served[c.saleAt(s.now())] += served
	return served
}

func (s *seller) changePlan() {
	c := s.customers[s.r.IntN(len(s.customers))]
	c.plan = []string{"prepaid", "pro"}[s.r.IntN(2)]
	_, err := s.nodes[0].tenants.PutTenant(s.t.Context(), c.name, api.TenantRequest{Plan: c.plan}, asOperator)
	s.must(err)
	s.meet(s.nodes)
}

// tradeApart lets each node sell and serve by itself. None may serve more than the whole balance and all purchases.
func (s *seller) tradeApart() {
	for _, c := range s.customers {
		most := c.left(s.now())
		servedBy := map[*shopNode]int64{}
		for range 5 {
			n := s.nodes[s.r.IntN(len(s.nodes))]
			switch s.r.IntN(7) {
			case 0, 1:
				purchase := 1 + s.r.Int64N(50)
				most += purchase
				s.pay(n, c, purchase, 0)
			case 2:
				s.pay(n, c, 0, 1+s.r.Int64N(10))
			case 3:
				calls := slices.DeleteFunc(slices.Clone(s.calls), func(call totalsCall) bool { return call.tenant != c.name })
				s.send(n, calls[s.r.IntN(len(calls))])
			default:
				servedBy[n] += s.serve(n, c, 1+s.r.Int64N(25))
			}
			if servedBy[n] > most {
				s.t.Fatalf("on %v, %s has served %s %d times, want %d at most", s.now(), n.name, c.name, servedBy[n], most)
			}
		}
	}
	s.meet(s.nodes[1:])
	s.meet(s.nodes)
}

// spendAll checks that a mesh whose nodes have met serves exactly what is left.
func (s *seller) spendAll(c *customer) {
	want := c.left(s.now())
	if got := s.serve(s.nodes[s.r.IntN(len(s.nodes))], c, want+5); got != want {
		s.t.Fatalf("on %v, %s was served %d times, want %d", s.now(), c.name, got, want)
	}
	s.meet(s.nodes)
	s.check("after spending everything")
}

// loseTheMesh restores a backup. The requests after the backup are free, and the application sends its totals again.
func (s *seller) loseTheMesh() {
	backup := s.nodes[1].backUp()
	for _, c := range s.customers {
		s.pay(s.nodes[0], c, 20, 0)
		s.nodes[0].admit(c.name)
	}
	s.meet(s.nodes)
	s.stop()
	s.disks = []string{s.t.TempDir(), backup, s.t.TempDir()}
	s.start()
	for _, call := range slices.Backward(s.calls) {
		s.send(s.nodes[2], call)
	}
	s.meet(s.nodes)
	s.check("after a restore")
	for _, c := range s.customers {
		s.spendAll(c)
	}
}

func (s *seller) check(when string) {
	s.t.Helper()
	for _, n := range s.nodes {
		for _, c := range s.customers {
			usage := n.limiter.TenantUsage(s.table, n.tenants.Find(c.name))
			q := usage.Quota("calls")
			if got := q.Credits.Totals; got.Balance != c.balance() || q.Remaining != c.left(s.now()) {
				s.t.Fatalf("on %v %s, %s has %+v for %s and %d remaining, want the balance %d and %d remaining",
					s.now(), when, n.name, *got, c.name, q.Remaining, c.balance(), c.left(s.now()))
			}
		}
	}
}
