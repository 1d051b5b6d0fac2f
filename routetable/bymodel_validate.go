package routetable

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/check"
)

// ProviderKeyHeaders are the headers in which the providers of language models expect their keys.
var ProviderKeyHeaders = []string{"authorization", "x-api-key", "api-key", "x-goog-api-key"}

// byModel checks by_model, apart from whether its upstreams and tenants exist.
func (v *validator) byModel(r *Route) {
	if r.ByModel == nil || !v.Bounded("by_model", len(r.ByModel)) {
		return
	}
	if len(r.ByModel) == 0 {
		v.errorf("by_model", "the list is empty: add a model with its upstreams")
	}
	var patterns []modelPattern
	for i := range r.ByModel {
		at := check.Element("by_model", i)
		model := r.ByModel[i].Model
		earlier := slices.IndexFunc(patterns, func(p modelPattern) bool { return p.covers(model) })
		patterns = append(patterns, parseModelPattern(model))
		switch {
		case model == "":
			v.errorf(at+".model", "expected the name of a model, or a pattern such as \"large-*\"")
		case earlier >= 0: // an error, because the entry may be meant to keep a model from some plans
			v.errorf(
				at+".model",
				"never applies, because the earlier entry %q matches these models: put the narrower pattern first",
				r.ByModel[earlier].Model,
			)
		}
		v.modelUpstreams(at+".upstreams", r.ByModel[i].Upstreams)
		v.modelUsers(at, r, &r.ByModel[i])
	}
	for _, key := range r.keysAgainstModels() {
		v.errorf(key, "cannot be combined with by_model, because a request may reach only the upstreams of its model")
	}
	v.sharedProviderKeys(r)
}

func (v *validator) modelUpstreams(at string, names []string) {
	if len(names) == 0 {
		v.errorf(at, "expected the name of at least one upstream")
	}
	if !v.Bounded(at, len(names)) {
		return
	}
	for i, name := range names {
		if name == "" {
			v.errorf(check.Element(at, i), "expected the name of an upstream")
		} else if slices.Contains(names[:i], name) {
			v.errorf(check.Element(at, i), "duplicate upstream %s", name)
		}
	}
}

// modelUsers checks the plans and the tenants of an entry.
func (v *validator) modelUsers(at string, r *Route, m *ModelRoute) {
	v.NotEmpty(at+".tenants", m.Tenants)
	v.Bounded(at+".tenants", len(m.Tenants))
	v.NotEmpty(at+".plans", m.Plans)
	for field, plan := range v.Each(at+".plans", m.Plans) {
		v.plan(field, plan)
		if len(r.Tenants) == 0 && len(r.Plans) > 0 && !slices.Contains(r.Plans, plan) {
			v.warnf(warnNoEffect, field, "has no effect, because the route's plans do not list the plan %q", plan)
		}
	}
}

// keysAgainstModels returns the route's keys that would respond in place of a model's upstreams, or send its requests
// elsewhere. The other actions have an error of their own.
func (r *Route) keysAgainstModels() (keys []string) {
	for _, c := range []choice{
		{"cache", r.Cache != nil},
		{"mirror", r.Mirror != nil},
		{"mirrors", r.Mirrors != nil},
		{"cell_upstreams", r.CellUpstreams != nil},
		{"plan_upstreams", r.PlanUpstreams != nil},
		{"files", r.Files != nil && r.Files.PassMissing},
	} {
		if c.isSet {
			keys = append(keys, c.name)
		}
	}
	return keys
}

// sharedProviderKeys rejects the settings that would give one key to all upstreams of by_model.
func (v *validator) sharedProviderKeys(r *Route) {
	inspect := func(at string, headers map[string]string) {
		for _, name := range slices.Sorted(maps.Keys(headers)) {
			if slices.Contains(ProviderKeyHeaders, withDashes(strings.ToLower(name))) {
				v.errorf(at+name, "every upstream of by_model would get this key: give each upstream its credentials")
			}
		}
	}
	if ops := r.RequestHeaders; ops != nil {
		inspect("request_headers.set.", ops.Set)
		inspect("request_headers.add.", ops.Add)
	}
	for i, a := range r.Auth {
		if a.APIKey != nil && a.APIKey.PassQuery {
			v.errorf(
				check.Element("auth", i)+".api_key.pass_query",
				"cannot be combined with by_model, whose upstreams never get the client's key",
			)
		}
	}
}
