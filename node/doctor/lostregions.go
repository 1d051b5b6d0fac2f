package doctor

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/meshgw/meshgw/api"
)

// lostRegions collects the findings that follow from the loss of whole regions.
type lostRegions struct {
	now       time.Time
	regionOf  map[string]string // by node
	upstreams *upstreamReports
	byRegion  map[string]*trouble
	since     map[string]time.Time // by region; zero if unknown
}

// lostRegions finds the regions in which no node responds, and about whose nodes there is a problem.
func (r Survey) lostRegions(checks []api.Check) *lostRegions {
	l := &lostRegions{
		now:       r.Now,
		regionOf:  map[string]string{},
		upstreams: r.collectUpstreams(),
		byRegion:  map[string]*trouble{},
		since:     map[string]time.Time{},
	}
	for _, s := range r.Silent {
		l.regionOf[s.Name] = s.Region
	}
	responds := map[string]bool{"": true}
	for _, a := range r.Answers {
		responds[a.Region] = true
		for _, m := range a.Members {
			l.regionOf[m.Name] = m.Region
		}
	}
	for _, c := range checks {
		for _, f := range c.Findings {
			isLoss := isAboutLostNodes(f) || f.Code == "region_without_nodes"
			if region := l.regionOfFinding(f); isLoss && !responds[region] {
				l.byRegion[region] = &trouble{lostRegion: region}
				l.since[region] = earlier(l.since[region], f.Since)
			}
		}
	}
	return l
}

func isAboutLostNodes(f api.Finding) bool {
	return f.Code == "node_failed" || f.Code == "node_silent" || f.Code == "region_unreachable"
}

// regionOfFinding returns the region that a finding is about. It is empty unless there is exactly one such region.
func (l *lostRegions) regionOfFinding(f api.Finding) string {
	isAboutNodes := isAboutLostNodes(f) || f.Code == "node_behind"
	if !isAboutNodes || len(f.Nodes) == 0 {
		return f.Region
	}
	region := l.regionOf[f.Nodes[0]]
	if slices.ContainsFunc(f.Nodes, func(node string) bool { return l.regionOf[node] != region }) {
		return ""
	}
	return region
}

// claimFinding takes a finding about a lost region, and reports whether it has.
func (l *lostRegions) claimFinding(f api.Finding) bool {
	t := l.byRegion[l.regionOfFinding(f)]
	if t == nil {
		return false
	}
	// An upstream that has failed in its other regions too is not explained by the loss.
	f.Harms = f.Harms && l.isOnlyIn(f.Upstream, t.lostRegion)
	if isAboutLostNodes(f) {
		t.findings = slices.Insert(t.findings, 0, f)
	} else {
		t.findings = append(t.findings, f)
	}
	return true
}

// isOnlyIn reports whether an upstream has no endpoints outside of a region.
func (l *lostRegions) isOnlyIn(upstream, region string) bool {
	for at, total := range l.upstreams.total {
		if at.upstream == upstream && at.region != region && total > 0 {
			return false
		}
	}
	return true
}

// claimTrouble takes the trouble of a service that the loss of a region explains, and reports whether it has.
func (l *lostRegions) claimTrouble(t *trouble) bool {
	if t.kind() != servicesFailing {
		return false
	}
	for _, lost := range l.troubles() {
		if l.explains(lost.lostRegion, t) {
			lost.absorb(t)
			return true
		}
	}
	return false
}

func (l *lostRegions) explains(region string, t *trouble) bool {
	upstream := t.services()[0]
	switch {
	case l.upstreams.total[place{upstream, region}] == 0 || t.has("upstream_down", "region_failing"):
		return false
	case l.isOnlyIn(upstream, region) || t.has("upstream_overloaded"):
		return true
	}
	_, err := strconv.Atoi(commonestStatus(t.failing))
	isFromService := err == nil // an endpoint that still responds is not lost
	return !isFromService && len(t.failing) > 0 && areClose(t.began(l.now), l.since[region])
}

// troubles returns the trouble of each lost region, ordered by region.
func (l *lostRegions) troubles() (all []*trouble) {
	for _, region := range slices.Sorted(maps.Keys(l.byRegion)) {
		all = append(all, l.byRegion[region])
	}
	return all
}
