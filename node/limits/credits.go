package limits

import (
	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/node/limits/books"
	"github.com/meshgw/meshgw/quota/billing"
	"github.com/meshgw/meshgw/routetable"
)

// PrepaidOf describes a tenant's key of a monthly rate in a period. It returns nil if the key can draw no credits.
func PrepaidOf(rate *routetable.CompiledLimit, t *routetable.CompiledTenant, period billing.Period) *books.Prepaid {
	funds, isMarked := live.FundsOf(rate, t)
	if !isMarked || rate.Per != routetable.Month {
		return nil
	}
	return &books.Prepaid{Terms: live.TermsOf(rate, t, period), IDs: t.AllStoredIDs(), Funds: funds}
}

// addCredits adds a tenant's totals to its use of a limit with credits, and the usable balance to what remains.
func (l *Limiter) addCredits(
	q *api.TenantQuota, rate *routetable.CompiledLimit, t *routetable.CompiledTenant, billed billedKey,
) {
	accounts := l.state.books
	c := t.CreditsFor(q.Name)
	drawn := c.Imported + accounts.Drawn(t.Name, q.Name, t.AllStoredIDs())
	q.Credits.Totals = &api.TenantCredits{
		Granted:   c.Granted,
		Withdrawn: c.Withdrawn,
		Drawn:     drawn,
		Balance:   c.Granted - c.Withdrawn - drawn,
	}
	if prepaid := PrepaidOf(rate, t, billed.terms.Period()); prepaid != nil {
		q.Remaining = max(q.Remaining, accounts.CreditLeft(billed.key, prepaid))
	}
}
