package admit

import (
	"net/netip"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// Access decides who may use a route.
type Access struct {
	Banned func(netip.Addr) bool // see dataplane.Config.Banned
	Load   *Load
	Authn  *Authentication
	Denied *metrics.AddressDenials
	Limits *Limits // checks the limits on guesses

	IsIncomplete   func() bool            // see dataplane.Config.IsIncomplete
	PlanHasRegions func(plan string) bool // see dataplane.Config.PlanHasRegions

	forwarder atomic.Pointer[Forwarder]
	machine   machineAddrs
}

// CheckAddress rejects banned clients, and those that the access lists of the table exclude, before
// anything else is checked.
func (a *Access) CheckAddress(x *exchange.Exchange) bool {
	if a.Banned != nil && a.Banned(x.Client) {
		return denyAddress(x, a.Denied.Ban)
	}
	if !x.Table.Compiled.Access().Admits(x.Client) {
		return denyAddress(x, a.Denied.Access)
	}
	if x.FieldIDs.Has(message.XForwardedFor) && !a.admitsForwarded(x, tableAdmits) {
		return denyAddress(x, a.Denied.Access)
	}
	return true
}

// denyAddress rejects a client by its address, and counts it.
func denyAddress(x *exchange.Exchange, by prometheus.Counter) bool {
	by.Inc()
	return x.Result.Reject(problem.Error{Code: problem.Denied, Detail: "The client's address is not allowed."})
}
