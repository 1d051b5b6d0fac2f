package certificates

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// maxExamples is the most failed names that the status lists.
const maxExamples = 5

// demandStatus summarizes the names on demand. It returns nil if no route has tls_ask.
func (a *Automatic) demandStatus() *api.OnDemandCertificates {
	summarize := a.demand.Load()
	if summarize == nil {
		return nil
	}
	summary := (*summarize)()
	summary.Problem = a.asker.recentProblem()
	summary.Throttled = a.store.IsBudgetSpent(a.now(), a.settings.NewNames)
	return &summary
}

// resetDemandStatus discards the summary. A summary examines all names, so it is computed only when it is asked for.
func (a *Automatic) resetDemandStatus(n *names) {
	if n.asks == nil {
		a.demand.Store(nil)
		return
	}
	summarize := sync.OnceValue(func() api.OnDemandCertificates { return a.summarizeDemand(a.now(), n) })
	a.demand.Store(&summarize)
}

func (a *Automatic) summarizeDemand(now time.Time, n *names) (summary api.OnDemandCertificates) {
	var all issuance.Renewals
	byURL := map[string]*issuance.Renewals{} // one application may be broken while the others work
	a.store.EachDemand(now, func(d issuance.Demand) {
		all.Add(d)
		address := a.orderURL(n, d.Name)
		if address == "" {
			return
		}
		if byURL[address] == nil {
			byURL[address] = new(issuance.Renewals)
		}
		byURL[address].Add(d)
		countDemand(&summary, now, d)
	})
	summary.AccountProblem = all.AccountProblem()
	for _, renewals := range byURL {
		if count, until := renewals.Stalled(); count > 0 {
			summary.Stalled += count
			summary.StalledUntil = first(summary.StalledUntil, until)
		}
	}
	return summary
}

// stateOf returns the value of api.CertificateStatus.State for a name.
func stateOf(now time.Time, d issuance.Demand) string {
	switch {
	case d.Life.Refused:
		return api.NameRefused
	case d.Order.Problem != "" || d.Order.Failures > 0:
		return api.NameFailed
	case now.Before(d.Life.Until):
		return api.NameValid
	}
	return api.NameWaiting
}

// countDemand adds a name to the summary. The examples are the first failed names in alphabetical order, so that all nodes
// show the same names.
func countDemand(summary *api.OnDemandCertificates, now time.Time, d issuance.Demand) {
	switch stateOf(now, d) {
	case api.NameRefused:
		summary.Refused++
	case api.NameFailed:
		summary.Failed++
		addExample(summary, d, now.Before(d.Life.Until))
	case api.NameValid:
		summary.Valid++
	default:
		summary.Waiting++
	}
}

func addExample(summary *api.OnDemandCertificates, d issuance.Demand, isValid bool) {
	at, _ := slices.BinarySearchFunc(summary.Examples, d.Name, func(c api.Certificate, name string) int {
		return strings.Compare(c.Name, name)
	})
	if at >= maxExamples || d.Order.Problem == "" {
		return
	}
	example := api.Certificate{Name: d.Name, Node: d.Order.Node, Problem: d.Order.Problem}
	if isValid {
		example.Until = d.Life.Until
	}
	if !d.Order.Parked {
		example.Retry = d.Order.Retry
	}
	all := slices.Insert(summary.Examples, at, example)
	summary.Examples = all[:min(len(all), maxExamples)]
}
