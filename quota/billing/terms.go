package billing

import (
	"encoding/binary"
	"time"

	"github.com/meshgw/meshgw/quota"
)

// Terms are what a count of a monthly quota means on a bill.
type Terms struct {
	Tenant   string // empty for the requests that have no tenant
	TenantID string // empty for a tenant of the route table
	Limit    string // as in the route file
	Plan     string
	Cost     string // what the limit counts; empty for requests
	From     int64  // the start of the period, in seconds since 1970
	Until    int64  // the end of the period
	Quota    int64
	Overage  int64 // how much is served beyond Quota
	Shadow   bool

	// OwnQuota marks Quota as the tenant's own, which the counts of all its plans share.
	OwnQuota bool

	// Credits marks the use beyond Quota and the extra amount as paid with prepaid credits.
	Credits bool
}

// An Allowance is what a key may use in its period, as far as one node knows.
type Allowance struct {
	Size int64 // the quota, the overage cap, the extra amount and the credits together
	Left int64 // Size, less the count in the ledger

	// Funds is what the tenant's statements may draw in all: what was granted, less what was withdrawn or drawn before
	// an import. It differs from the tenant's totals until the node has applied them.
	Funds int64

	IsCapped bool // the key's row has had an overage cap, so it draws no credits
}

// Period returns the period of the terms.
func (t *Terms) Period() Period { return PeriodBetween(t.From, t.Until) }

// Key returns the key of a subject in one of the cycle's periods. The key includes the dates unless they are those of
// the first billing day. Nodes that disagree about a period therefore never count in each other's keys.
func (c Cycle) Key(secret *quota.Secret, l *quota.Limit, subject []byte, p Period) quota.Key {
	month := p.Month.Start()
	key := secret.KeyAt(l, subject, month)
	if c.NewDay == 0 {
		return key
	}
	if usual := p.Month.Period(c.FirstDay); usual.Start.Equal(p.Start) && usual.End.Equal(p.End) {
		return key
	}
	var dated [24]byte
	binary.LittleEndian.PutUint64(dated[:], uint64(key))
	binary.LittleEndian.PutUint64(dated[8:], uint64(p.Start.Unix()))
	binary.LittleEndian.PutUint64(dated[16:], uint64(p.End.Unix()))
	return secret.KeyAt(l, dated[:], month)
}

// Complete gives a decision of a monthly quota the times of the period that is running.
func (c Cycle) Complete(d *quota.Decision, now time.Time) {
	period := c.PeriodAt(now)
	d.EndWithPeriod(now, period.Start, period.End)
}
