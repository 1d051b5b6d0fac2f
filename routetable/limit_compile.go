package routetable

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/routetable/check"
)

func compileLimit(l *Limit) *CompiledLimit {
	r := &CompiledLimit{
		Name:        l.Name,
		Spec:        l,
		Concurrency: l.Concurrency,
		PerNode:     l.Scope == "node",
		PerRegion:   l.Scope == "region",
		Isolated:    defaultIsolated,
		OpenAlone:   l.WhenIsolated == "open",
		XHeaders:    valueOr(l.XHeaders, true),
		Shadow:      l.Shadow,
		Credits:     l.Credits,
		ZeroQuota:   l.isZeroQuota(l.Rate),
	}
	r.N, r.Per, r.Burst = compileRate(l.Rate, l.explicitBurst())
	if r.ZeroQuota {
		r.N = 1 // zero would mean that there is no rate
	}
	r.Blocked = l.Rate != nil && r.N == 0
	for _, text := range l.Key {
		if part, ok := keyPart(text); ok && text != "none" {
			part.IsTeamsClaim = part.Kind == KeyClaim && l.Team != ""
			r.Key = append(r.Key, part)
		}
	}
	r.Wait, r.AutoWait, _ = limitWait(l.Wait)
	if part, err := strconv.ParseFloat(l.WhenIsolated, 64); err == nil {
		r.Isolated = part
	}
	r.compileCost(l)
	r.TenantRates = r.compileOwnRates(l.TenantRates, "@")
	r.PlanRates = r.compileOwnRates(l.PlanRates, "@plan:")
	for plan, own := range r.PlanRates {
		own.Overage = l.PlanOverage[plan]
		own.Burst += own.Overage
	}
	return r
}

// compileRate returns the parameters of a token bucket. The default burst is the rate of one
// second, at least 1; for rates per hour, day and month it is N.
func compileRate(r *Rate, burst *int64) (n int64, per time.Duration, size int64) {
	if r == nil {
		return 0, 0, 0
	}
	size = max(1, r.N/int64(r.Per/time.Second))
	if r.Per >= time.Hour {
		size = max(1, r.N)
	}
	return r.N, r.Per, valueOr(burst, size)
}

func compileTenant(t *Tenant) *CompiledTenant {
	r := &CompiledTenant{Name: t.Name, Spec: t, HasPriority: t.Priority != "", Plan: t.Plan}
	r.Priority, _ = priority(t.Priority)
	r.Cell = t.Cell
	r.Regions = NewRegionSet(valueOr(t.Regions, nil))
	if t.Limits != nil {
		r.N, r.Per, r.Burst = compileRate(t.Limits.Rate, t.Limits.Burst)
		r.Concurrency = t.Limits.Concurrency
		r.Shadow = t.Limits.Shadow
	}
	return r
}

// Cost says what a limit counts. The zero value counts requests.
type Cost struct {
	InputTokens, OutputTokens bool   // the limit counts these tokens of a language model
	Header                    string // the response header with the cost, in lower case

	Weights          *WeightTable // if nil, each token costs 1
	ReserveMaxTokens bool         // an admitted request reserves the output that it allows
	RequireMaxTokens bool         // that output must also be left
	IncludeUsage     bool
	RejectUnreadable bool // a request whose parameters cannot be read is rejected

	ReserveOutputTokens int64 // zero means the default
}

// HasCost reports whether the limit counts something other than requests.
func (r *CompiledLimit) HasCost() bool { return r.Cost != Cost{} }

func parseCost(keyword string) (Cost, bool) {
	if name, ok := strings.CutPrefix(keyword, "header:"); ok {
		return Cost{Header: strings.ToLower(name)}, check.IsToken(name)
	}
	switch keyword {
	case "llm_tokens":
		return Cost{InputTokens: true, OutputTokens: true}, true
	case "llm_input_tokens":
		return Cost{InputTokens: true}, true
	case "llm_output_tokens":
		return Cost{OutputTokens: true}, true
	}
	return Cost{}, false
}

// explicitBurst returns the burst, or nil if it has the usual default. With a cost, the default is the amount of a whole
// period, because one request can cost more than the amount of a second.
func (l *Limit) explicitBurst() *int64 {
	if l.Burst == nil && l.Cost != "" && l.Rate != nil {
		return new(min(max(1, l.Rate.N), maxCount))
	}
	return l.Burst
}

// compileCost adds the cost to a limit.
func (r *CompiledLimit) compileCost(l *Limit) {
	r.Cost, _ = parseCost(l.Cost)
	r.Cost.Weights = compileWeights(l.Weights)
	r.Cost.ReserveMaxTokens = r.Cost.OutputTokens && valueOr(l.ReserveMaxTokens, true)
	r.Cost.RequireMaxTokens = valueOr(l.ReserveMaxTokens, false)
	r.Cost.IncludeUsage = (r.Cost.InputTokens || r.Cost.OutputTokens) && valueOr(l.IncludeUsage, true)
	r.Cost.RejectUnreadable = r.Cost.RequireMaxTokens || valueOr(l.IncludeUsage, false)
	r.Cost.ReserveOutputTokens = valueOr(l.ReserveOutputTokens, 0)
}

// For returns the limit that counts the requests of a tenant in place of r. A tenant's own rate wins over the rate of
// its plan. The result is r itself if neither applies, or if the tenant is nil.
func (r *CompiledLimit) For(t *CompiledTenant) *CompiledLimit {
	if t == nil {
		return r
	}
	if own := r.TenantRates[t.Name]; own != nil && !t.IsStored() {
		return own
	}
	if own := r.PlanRates[t.Plan]; own != nil {
		return own
	}
	return r
}

// OwnRates returns the limits that replace r for some tenants: first those of tenant_rates, and then those of
// plan_rates, each sorted by name.
func (r *CompiledLimit) OwnRates() (all []*CompiledLimit) {
	for _, rates := range []map[string]*CompiledLimit{r.TenantRates, r.PlanRates} {
		for _, name := range slices.Sorted(maps.Keys(rates)) {
			all = append(all, rates[name])
		}
	}
	return all
}

// compileOwnRates returns a copy of r for each of the rates. The name of a copy is that of r, the infix and the name of
// its rate. No other limit can have this name, because names contain neither "@" nor ":".
func (r *CompiledLimit) compileOwnRates(rates map[string]Rate, infix string) map[string]*CompiledLimit {
	l := r.Spec
	if len(rates) == 0 || l.Rate == nil {
		return nil
	}
	compiled := make(map[string]*CompiledLimit, len(rates))
	for name, rate := range rates {
		own := l.withOwnRate(rate)
		own.Name = l.Name + infix + name
		compiled[name] = compileLimit(own)
		compiled[name].Cost = r.Cost
	}
	return compiled
}

// withOwnRate returns the limit for the tenants that have another rate. l must have a rate.
func (l *Limit) withOwnRate(rate Rate) *Limit {
	own := *l
	own.Rate = &rate
	own.TenantRates = nil
	own.PlanRates = nil
	own.PlanOverage = nil
	own.Weights = nil // all copies share the compiled weights
	if l.Burst != nil {
		factor := rate.perSecond() / l.Rate.perSecond()
		own.Burst = new(int64(min(max(1, math.Round(float64(*l.Burst)*factor)), maxCount)))
	}
	return &own
}

func (r Rate) perSecond() float64 { return float64(r.N) / r.Per.Seconds() }

const (
	// maxTokenWeight corresponds to a price of one dollar for each token.
	maxTokenWeight = 1_000_000

	// weightScale makes every valid weight a whole number. Sums of such numbers are exact, whereas a rounding error
	// in 0.3 could add a whole unit to a charge that is rounded up.
	weightScale = 1_000_000
)

// WeightTable is the compiled form of a limit's weights.
type WeightTable struct {
	entries []CompiledWeight
	highest CompiledWeight
}

// CompiledWeight has the weights of the models that match one pattern.
type CompiledWeight struct {
	Model string // the pattern, or empty for the highest weights of a table

	pattern                                modelPattern
	input, cachedInput, cacheWrite, output float64 // multiplied by weightScale
}

// For returns the first entry that matches a model. If the model is empty or no entry matches, it returns the highest
// weight of each kind. Gemini writes the same name with and without the prefix "models/", so the prefix is optional.
func (t *WeightTable) For(model string) *CompiledWeight {
	if model == "" {
		return &t.highest
	}
	for i := range t.entries {
		if e := &t.entries[i]; e.pattern.covers(model) {
			return e
		}
	}
	return &t.highest
}

// Has reports whether For can return an entry with this pattern.
func (t *WeightTable) Has(pattern string) bool {
	return pattern == "" || slices.ContainsFunc(t.entries, func(e CompiledWeight) bool { return e.Model == pattern })
}

// Charge returns the weighted sum of four kinds of tokens, rounded up. The result is at most the largest valid burst.
func (r *CompiledWeight) Charge(uncachedInput, cachedInput, cacheWrite, output int64) int64 {
	sum := float64(uncachedInput)*r.input +
		float64(cachedInput)*r.cachedInput +
		float64(cacheWrite)*r.cacheWrite +
		float64(output)*r.output
	return int64(min(math.Ceil(sum/weightScale), maxCount))
}

// compileWeights returns nil if there are no weights.
func compileWeights(all []Weight) *WeightTable {
	if len(all) == 0 {
		return nil
	}
	t := &WeightTable{}
	for _, w := range all {
		input := valueOr(w.Input, 0)
		e := CompiledWeight{
			Model:       w.Model,
			pattern:     parseModelPattern(w.Model),
			input:       scaled(input),
			cachedInput: scaled(valueOr(w.CachedInput, input)),
			cacheWrite:  scaled(valueOr(w.CacheWrite, input)),
			output:      scaled(valueOr(w.Output, 0)),
		}
		t.entries = append(t.entries, e)
		t.highest.input = max(t.highest.input, e.input)
		t.highest.cachedInput = max(t.highest.cachedInput, e.cachedInput)
		t.highest.cacheWrite = max(t.highest.cacheWrite, e.cacheWrite)
		t.highest.output = max(t.highest.output, e.output)
	}
	return t
}

func scaled(weight float64) float64 { return math.Round(weight * weightScale) }
