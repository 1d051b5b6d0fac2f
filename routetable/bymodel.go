package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// ModelRoute sends the requests for some language models to their providers.
type ModelRoute struct {
	// The name of a model, or a pattern in which `*` matches any text.
	Model string `json:"model"`

	// The names of the upstreams that serve these models. A request goes to the first upstream. It falls back to the
	// next upstream after the status 429 or 5xx, after 401 or 402 from an upstream with `credentials`, or if no
	// endpoint has received it.
	Upstreams []string `json:"upstreams"`

	// The plans whose tenants may use these models, besides the tenants in `tenants`. The route must admit them too.
	// Default: everyone whom the route admits, unless the entry has `tenants`.
	Plans []string `json:"plans,omitzero"`

	// The tenants of the route table that may use these models, whatever their plan. The route must admit them too.
	// Default: everyone whom the route admits, unless the entry has `plans`.
	Tenants []string `json:"tenants,omitzero"`
}

// CompiledModel is a compiled ModelRoute.
type CompiledModel struct {
	Spec *ModelRoute

	// The upstreams are those of CompiledRoute.Targets[First:End], in the order in which a request tries them.
	First, End int

	pattern        modelPattern
	tenants, plans []string // sorted
}

// Admits reports whether a tenant that the route admits may use the models. t is nil for a request without a tenant.
func (m *CompiledModel) Admits(t *CompiledTenant) bool {
	if len(m.tenants)+len(m.plans) == 0 {
		return true
	}
	return t != nil && (isAmong(t.Plan, m.plans) || (!t.IsStored() && isAmong(t.Name, m.tenants)))
}

// RoutesByModel reports whether the route has by_model.
func (r *CompiledRoute) RoutesByModel() bool { return r.Models != nil }

// ModelFor returns the first entry of by_model that matches a model, or nil. No entry matches the empty string.
func (r *CompiledRoute) ModelFor(model string) *CompiledModel {
	if model == "" {
		return nil
	}
	for i := range r.Models {
		if m := &r.Models[i]; m.pattern.covers(model) {
			return m
		}
	}
	return nil
}

// ServesModels reports whether the route has by_model or a token limit, so that its clients are the SDKs of language
// models.
func (r *CompiledRoute) ServesModels() bool {
	countsTokens := func(l *CompiledLimit) bool { return l.Cost.InputTokens || l.Cost.OutputTokens }
	return r.RoutesByModel() || slices.ContainsFunc(r.Limits, countsTokens)
}

// modelTargetsFor is TargetsFor for a route with by_model.
func (r *CompiledRoute) modelTargetsFor(t *CompiledTenant) (targets []Target) {
	for i := range r.Models {
		if m := &r.Models[i]; m.Admits(t) {
			targets = append(targets, r.Targets[m.First:m.End]...)
		}
	}
	return targets
}

// whyModelUnserved is WhyUnserved for a route with by_model. One upstream in the tenant's regions is enough for a model.
func (r *CompiledRoute) whyModelUnserved(t *CompiledTenant) string {
	for i := range r.Models {
		if m := &r.Models[i]; m.Admits(t) && !r.ServesModelIn(m, t.Regions) {
			return "no upstream of the model " + m.Spec.Model + " serves the regions " + t.Regions.String()
		}
	}
	return ""
}

// ServesModelIn reports whether an upstream of an entry may get the requests of a tenant with these regions.
func (r *CompiledRoute) ServesModelIn(m *CompiledModel, regions RegionSet) bool {
	serves := func(t Target) bool { return t.Upstream.ServesRegions(regions) }
	return slices.ContainsFunc(r.Targets[m.First:m.End], serves)
}

// compileModels compiles by_model. addTarget appends an upstream to r.Targets, if it exists.
func (r *CompiledRoute) compileModels(addTarget func(upstream string)) {
	for i := range r.Spec.ByModel {
		spec := &r.Spec.ByModel[i]
		first := len(r.Targets)
		for _, name := range spec.Upstreams {
			addTarget(name)
		}
		r.Models = append(r.Models, CompiledModel{
			Spec:    spec,
			First:   first,
			End:     len(r.Targets),
			pattern: parseModelPattern(spec.Model),
			tenants: slices.Sorted(slices.Values(spec.Tenants)),
			plans:   slices.Sorted(slices.Values(spec.Plans)),
		})
	}
}

// modelUpstreams yields the field and the name of each upstream in by_model.
func (r *Route) modelUpstreams(yield func(field, name string) bool) {
	for i := range r.ByModel {
		for j, name := range r.ByModel[i].Upstreams {
			if !yield(check.Element(check.Element("by_model", i)+".upstreams", j), name) {
				return
			}
		}
	}
}

// modelPattern has the texts between the stars of a pattern in by_model or weights.
type modelPattern []string

func parseModelPattern(pattern string) modelPattern { return strings.Split(pattern, "*") }

// covers is like matches, but also ignores the prefix "models/", because Gemini writes a name with and without it.
func (p modelPattern) covers(model string) bool {
	name, hasPrefix := strings.CutPrefix(model, "models/")
	return p.matches(model) || (hasPrefix && p.matches(name))
}

func (p modelPattern) matches(model string) bool {
	rest, ok := strings.CutPrefix(model, p[0])
	if !ok || len(p) == 1 {
		return ok && rest == ""
	}
	last := len(p) - 1
	for _, part := range p[1:last] {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			return false
		}
	}
	return strings.HasSuffix(rest, p[last])
}
