package forward

import "github.com/meshgw/meshgw/dataplane/exchange"

// ChooseTarget sets x.Target to the target that Forward will use: the tenant's upstream, the share of the client's
// sticky session, or else a share by weight. The request must have been admitted to a rule that forwards requests.
func (fw *Forwarder) ChooseTarget(x *exchange.Exchange) {
	setTarget(x)
	if x.Target.Upstream != nil {
		fw.chooseSticky(x)
	}
}

// setTarget chooses the target of a request that has none yet.
func setTarget(x *exchange.Exchange) {
	if x.Target != nil {
		return
	}
	x.Target, _ = x.Route.TargetFor(x.Tenant) // Admit has rejected a tenant without an upstream
	if x.Target == nil {
		x.Target = x.Route.ChooseTarget()
	}
}
