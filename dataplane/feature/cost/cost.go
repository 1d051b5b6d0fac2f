// Package cost applies the limits that have a cost, such as the tokens of a language model.
//
// The cost of a request is known only after its response. If it were only charged then, parallel requests would all be
// admitted on the same remaining budget. So a request first reserves an estimate, and settles the difference when it
// has ended. reservation.go has these two steps. call.go reads a request to a language model, and estimate.go says what
// it reserves. meter.go watches the response, and tokens.go decides what the request has cost.
package cost

import (
	"context"
	"slices"
	"sync"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/routetable"
)

// New returns the feature.
func New(host *feature.Host) feature.Feature {
	l := &limits{host: host, metrics: newMetrics()}
	return feature.Feature{Name: "cost", Build: l.build, Prepare: l.metrics.prune, Run: l.run, Metrics: l.metrics.all()}
}

// limits is the filter of all routes that have limits with a cost.
type limits struct {
	host    *feature.Host
	metrics *metrics

	// settling has the goroutines that wait for a home node after their request has ended. The limiter bounds how many
	// can wait, and for how long.
	settling sync.WaitGroup
}

func (l *limits) build(rule *routetable.CompiledRoute) (feature.Filter, error) {
	if len(rule.Targets) == 0 || !slices.ContainsFunc(rule.Limits, (*routetable.CompiledLimit).HasCost) {
		return nil, nil
	}
	return l, nil
}

func (l *limits) run(ctx context.Context) {
	<-ctx.Done()
	l.settling.Wait()
}

// Request implements feature.Filter.
func (l *limits) Request(x *exchange.Exchange) (*feature.Response, feature.Hook) {
	if x.Upgrade != nil && slices.ContainsFunc(x.Route.CostLimits, enforcesTokens) {
		x.Result.Reject(problem.Error{
			Code:   problem.Denied,
			Detail: "The route limits tokens, which cannot be counted after a switch of protocols.",
		})
		return nil, nil
	}
	applicable := limitsFor(x)
	if len(applicable) == 0 {
		return nil, nil
	}
	l.host.Proxy.ChooseTarget(x)
	if x.Target.Upstream == nil {
		return nil, nil // this share of the split has a response of its own
	}
	m := &meter{limits: l, client: feature.HeadOf(x), hasTokens: slices.ContainsFunc(applicable, countsTokens)}
	if m.hasTokens {
		m.call.read(l.host.Proxy, x, applicable)
	}
	if x.Result.Problem == nil {
		m.reservations = l.reserve(x, applicable, &m.call)
	}
	if x.Result.Problem != nil {
		feature.DropTarget(x)
		for _, r := range m.reservations {
			l.settle(r, settlement{})
		}
		return nil, nil
	}
	m.begin(x)
	return nil, m
}

func countsTokens(l *live.Limit) bool { return l.Cost.Header == "" }

func enforcesTokens(l *live.Limit) bool { return countsTokens(l) && !l.Shadow }

// limitsFor returns the limits with a cost that apply to a request. Only POST uses tokens, although a stored response
// repeats its usage when it is fetched.
func limitsFor(x *exchange.Exchange) (all []*live.Limit) {
	for _, l := range x.Route.CostLimits {
		if countsTokens(l) && string(x.Method) != "POST" {
			continue
		}
		all = append(all, l.For(x.Tenant))
	}
	return all
}
