package doctor

import (
	"maps"
	"slices"

	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// inRegions says where something happens, at the end of a text. It is empty if the mesh has only one region.
func (r Survey) inRegions(regions []string) string {
	all := map[string]bool{}
	for _, a := range r.Answers {
		all[a.Region] = true
	}
	for _, s := range r.Silent {
		if s.Region != "" {
			all[s.Region] = true
		}
	}
	hasOthers := false
	for region := range all {
		hasOthers = hasOthers || !slices.Contains(regions, region)
	}
	switch {
	case len(regions) == 0 || (len(all) == 1 && !hasOthers):
		return ""
	case !hasOthers:
		return " in all regions"
	}
	return " in " + joinSome(regions)
}

// slowRegions returns the regions whose share of slow requests is at least a third of the highest share.
func slowRegions(routes []*routeShares) (regions []string) {
	sums := map[string]trend.Tally{}
	for _, route := range routes {
		for region, requests := range route.byRegion {
			requests.Add(sums[region])
			sums[region] = requests
		}
	}
	var highest float64
	for _, sum := range sums {
		highest = max(highest, sum.Share(trend.Slow))
	}
	for _, region := range slices.Sorted(maps.Keys(sums)) {
		if region != "" && sums[region].Share(trend.Slow) > highest/3 {
			regions = append(regions, region)
		}
	}
	return regions
}

// failedRegions returns the regions in which the requests of the routes fail. It leaves out stray errors.
func failedRegions(routes []*routeShares) (regions []string) {
	const strayShare = 0.02
	sums := map[string]uint64{}
	var total uint64
	for _, route := range routes {
		for region, n := range route.failedIn {
			sums[region] += n
			total += n
		}
	}
	for _, region := range slices.Sorted(maps.Keys(sums)) {
		if region != "" && float64(sums[region]) > strayShare*float64(total) {
			regions = append(regions, region)
		}
	}
	return regions
}
