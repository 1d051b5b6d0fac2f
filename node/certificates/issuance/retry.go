package issuance

import (
	"net/netip"
	"time"

	"golang.org/x/net/publicsuffix"
)

// A Failure is the result of an order that brought no certificate.
type Failure struct {
	Problem string    // a sentence for people
	Retry   time.Time // the earliest time for the next order, if the authority named one
	Limit   Limit     // the rate limit because of which the authority refused the order
	Refused bool      // the authority answered; else it could not be reached
	Account bool      // the authority refused the account, and not the name
}

const (
	maxRetry    = 12 * time.Hour  // between two orders of a name that fail
	maxHoldOff  = 36 * time.Hour  // whatever the authority says: of a limit for a week, a part is free again by then
	maxLineWait = 5 * time.Minute // between two tries to reach the authority
)

// refusalWait returns the pause after the given number of orders that the authority has refused. An order may take two
// validations, and Let's Encrypt allows five failed ones an hour for each name.
func refusalWait(failures int) time.Duration {
	waits := [...]time.Duration{10 * time.Minute, time.Hour, 2 * time.Hour, 4 * time.Hour, 8 * time.Hour, maxRetry}
	return waits[min(failures, len(waits))-1]
}

// wait returns how long to wait after f, which o counts already.
func (f Failure) wait(o Order) time.Duration {
	if !f.Refused {
		return min(5*time.Second<<min(o.Unreached, 10), maxLineWait)
	}
	return refusalWait(o.Failures)
}

// Domain returns the part of a name for which rate limits count: the domain that somebody has
// registered. Of an address it is the network, as Let's Encrypt writes it.
func Domain(name string) string {
	if address, err := netip.ParseAddr(name); err == nil {
		network, _ := address.Prefix(min(address.BitLen(), 64)) // never fails with these bits
		return network.String()
	}
	domain, err := publicsuffix.EffectiveTLDPlusOne(name)
	if err != nil {
		return name // nobody can register it
	}
	return domain
}
