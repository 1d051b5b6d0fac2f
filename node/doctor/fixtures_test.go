package doctor_test

import (
	"cmp"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/node/doctor"
)

// diagnose completes the reports of a survey and diagnoses it, so that a test only has to state rates and errors.
func diagnose(r doctor.Survey) api.Diagnosis {
	r.Answers = slices.Clone(r.Answers)
	for i := range r.Answers {
		a := &r.Answers[i]
		if a.Trends == nil {
			a.Trends = trendsOf(a)
		}
		a.Traffic = slices.Clone(a.Traffic)
		for j, t := range a.Traffic {
			a.Traffic[j].Busy = cmp.Or(t.Busy, t.Age)
		}
	}
	return doctor.Diagnose(r)
}

// trendsOf returns the trends that fit a node's rates and its records of errors.
func trendsOf(a *doctor.NodeReport) []trend.Route {
	routes := map[string]trend.Route{}
	for _, f := range a.Errors {
		if !f.OnTrial {
			route := routes[f.Route]
			route.TCP = f.TCP
			route.Period.Add(trend.Tally{trend.All: uint64(f.Count), trend.Failed: uint64(f.Count)})
			routes[f.Route] = route
		}
	}
	for _, t := range a.Traffic {
		route := routes[t.Route]
		latest := 4 * t.Rate // a rate covers four seconds
		earlier := t.UsualRate * min(t.Age, doctor.Recent).Seconds()
		route.Period[trend.All] = max(route.Period[trend.All], uint64(earlier+latest))
		route.Minute = trend.Tally{
			trend.All:    uint64(latest),
			trend.Failed: min(uint64(latest*t.Errors), route.Period[trend.Failed]),
		}
		routes[t.Route] = route
	}
	var all []trend.Route
	for name, route := range routes {
		route.Name = name
		all = append(all, route)
	}
	return all
}
