package issuance

import "time"

// A few refused or failed renewals are normal, because customers leave. Renewals count as stalled if a third of all
// names fare like that in a row, within these bounds.
const (
	minStalled = 3 // a customer often has two names
	maxStalled = 10
)

// Renewals tells a fault that affects all names from the problems of single names. The zero value has no names.
type Renewals struct {
	names   int
	issued  time.Time // when the most recent successful order began
	refused Order     // the most recent order that the CA has refused
	missed  []missedRenewal
}

type missedRenewal struct{ since, until time.Time }

// Add takes one name into account.
func (r *Renewals) Add(d Demand) {
	if d.Order.Problem != "" && d.Order.Unreached == 0 && d.Order.Begun.After(r.refused.Begun) {
		r.refused = d.Order
	}
	if !d.HasCertificate() {
		return
	}
	r.names++
	r.issued = later(r.issued, d.Life.Ordered)
	switch {
	case d.Life.Refused:
		r.missed = append(r.missed, missedRenewal{since: d.Life.RefusedSince, until: d.Life.Until})
	case d.Order.Problem != "" || d.Order.Failures > 0:
		r.missed = append(r.missed, missedRenewal{since: d.Life.Renew, until: d.Life.Until})
	}
}

// Stalled returns how many renewals were missed since the last certificate was issued, and when the first of these
// certificates expires. It returns zero values if single customers can explain that many.
func (r *Renewals) Stalled() (count int, until time.Time) {
	for _, missed := range r.missed {
		if !missed.since.After(r.issued) {
			continue
		}
		if count == 0 || missed.until.Before(until) {
			until = missed.until
		}
		count++
	}
	if count < min(max(r.names/3, minStalled), maxStalled) {
		return 0, time.Time{}
	}
	return count, until
}

// AccountProblem returns why the CA has refused the account, unless it has accepted the account since.
func (r *Renewals) AccountProblem() string {
	if r.refused.Account && r.refused.Begun.After(r.issued) {
		return r.refused.Problem
	}
	return ""
}
