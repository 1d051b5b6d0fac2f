package cost

import (
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/routetable"
)

// The values of the labels type and reason.
const (
	inputType     = "input"
	outputType    = "output"
	abortedReason = "aborted"
	noUsageReason = "no_usage"
)

type metrics struct {
	tokens, charged, headerCost, estimates *prometheus.CounterVec

	owners  sync.Map // has an owner as a key for all series that exist
	entries sync.Map // has an entry as a key for each series of charged
}

// owner is the route and the tenant of some series. The tenant is empty for requests without one, and for stored
// tenants, which are too many to have series.
type owner struct{ route, tenant string }

// entry has the labels of a series of charged. The model is a pattern in the limit's weights, or empty.
type entry struct {
	owner
	limit, model string
}

func newMetrics() *metrics {
	return &metrics{
		tokens: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_llm_tokens_total",
			Help: "Tokens of language models on routes that limit them, including estimates. The type is input or output.",
		}, []string{"route", "tenant", "type"}),
		charged: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_llm_charged_total",
			Help: "Weighted tokens that limits with weights have charged, including estimates. The model is the pattern of the entry that applied, or empty if the highest weights applied.",
		}, []string{"route", "tenant", "limit", "model"}),
		headerCost: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_header_cost_total",
			Help: "Cost of requests on routes whose limits take it from a response header, including estimates. If a route has several such limits, the first counts.",
		}, []string{"route", "tenant"}),
		estimates: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "meshgw_cost_estimates_total",
			Help: "Requests that were charged an estimate. The reason is aborted if the response was not sent completely, and otherwise no_usage.",
		}, []string{"route", "tenant", "reason"}),
	}
}

func (m *metrics) all() []prometheus.Collector {
	return []prometheus.Collector{m.tokens, m.charged, m.headerCost, m.estimates}
}

func ownerOf(x *exchange.Exchange) owner {
	o := owner{route: x.Route.Name}
	if x.Tenant != nil && !x.Tenant.IsStored() {
		o.tenant = x.Tenant.Name
	}
	return o
}

// countCharge counts what a limit has charged, if it has weights. The label is the pattern of the entry, and not the model
// itself, so that clients cannot create series.
func (m *metrics) countCharge(x *exchange.Exchange, l *live.Limit, model string, amount int64) {
	if l.Cost.Weights == nil {
		return
	}
	name, _, _ := strings.Cut(l.Name, "@") // tenant_rates and plan_rates make limits named LIMIT@...
	e := entry{owner: ownerOf(x), limit: name, model: l.Cost.Weights.For(model).Model}
	m.charged.WithLabelValues(e.route, e.tenant, e.limit, e.model).Add(float64(amount))
	m.entries.LoadOrStore(e, nil)
}

func (m *metrics) count(x *exchange.Exchange, usage *exchange.Usage, isAborted bool) {
	o := ownerOf(x)
	if usage.HasTokens {
		m.tokens.WithLabelValues(o.route, o.tenant, inputType).Add(float64(usage.InputTokens))
		m.tokens.WithLabelValues(o.route, o.tenant, outputType).Add(float64(usage.OutputTokens))
	}
	if usage.HasCost {
		m.headerCost.WithLabelValues(o.route, o.tenant).Add(float64(usage.Cost))
	}
	switch {
	case usage.Estimated && isAborted:
		m.estimates.WithLabelValues(o.route, o.tenant, abortedReason).Inc()
	case usage.Estimated:
		m.estimates.WithLabelValues(o.route, o.tenant, noUsageReason).Inc()
	}
	m.owners.LoadOrStore(o, nil)
}

// prune deletes the series of routes, tenants and weights that neither table has. onTrial may be nil.
func (m *metrics) prune(table, onTrial *routetable.Table) {
	for key := range m.entries.Range {
		e := key.(entry)
		if e.existsIn(table) || (onTrial != nil && e.existsIn(onTrial)) {
			continue
		}
		m.entries.Delete(e)
		m.charged.DeleteLabelValues(e.route, e.tenant, e.limit, e.model)
	}
	for key := range m.owners.Range {
		o := key.(owner)
		if o.existsIn(table) || (onTrial != nil && o.existsIn(onTrial)) {
			continue
		}
		m.owners.Delete(o)
		m.tokens.DeleteLabelValues(o.route, o.tenant, inputType)
		m.tokens.DeleteLabelValues(o.route, o.tenant, outputType)
		m.headerCost.DeleteLabelValues(o.route, o.tenant)
		m.estimates.DeleteLabelValues(o.route, o.tenant, abortedReason)
		m.estimates.DeleteLabelValues(o.route, o.tenant, noUsageReason)
	}
}

func (o owner) existsIn(t *routetable.Table) bool {
	return t.CompiledRoute(o.route) != nil && (o.tenant == "" || t.Tenant(o.tenant) != nil)
}

func (e entry) existsIn(t *routetable.Table) bool {
	return e.owner.existsIn(t) &&
		slices.ContainsFunc(t.CompiledRoute(e.route).Limits, func(l *routetable.CompiledLimit) bool {
			return l.Name == e.limit && l.Cost.Weights != nil && l.Cost.Weights.Has(e.model)
		})
}
