package routetable

import "slices"

// oneEndpoint is a result of NoFailoverReason. The validator does not warn about it, because the user knows it.
const oneEndpoint = "it has one endpoint"

// NoFailoverReason returns why requests for u cannot fail over: it has only one endpoint, or all
// endpoints are in one region. It returns "" if they can, if u has no endpoints at all or
// is started on demand, or if the file turns failover off.
func (u *Upstream) NoFailoverReason() string {
	var regions []string
	count := 0
	for _, e := range u.Endpoints {
		if e.Weight != nil && *e.Weight == 0 {
			continue
		}
		count++
		if namesSeveral(e.URL) {
			count++
		}
		if !slices.Contains(regions, e.Region) {
			regions = append(regions, e.Region)
		}
	}
	everywhere := slices.Contains(regions, "")
	switch f := u.Failover; {
	case count == 0, u.OnDemand != nil, f != nil && f.Enabled != nil && !*f.Enabled:
		return ""
	case count == 1:
		return oneEndpoint
	case everywhere:
		return ""
	case len(regions) == 1:
		return "all its endpoints are in region " + regions[0]
	case f != nil && len(f.Regions) > 0 &&
		!slices.ContainsFunc(f.Regions, func(r string) bool { return slices.Contains(regions, r) }):
		return "none of failover.regions has an endpoint"
	}
	return ""
}
