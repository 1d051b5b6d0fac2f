package routetable

import (
	"fmt"
	"slices"
	"strings"
)

// RegionSet has the regions whose endpoints may receive a request. The zero value allows all regions.
type RegionSet struct {
	list         string // the names, separated by commas
	isRestricted bool
}

// NewRegionSet returns the set of some regions, which CheckRegions must accept. Without names, it allows all regions.
func NewRegionSet(names []string) RegionSet {
	return RegionSet{list: strings.Join(names, ","), isRestricted: len(names) > 0}
}

// CheckRegions returns an error if a tenant cannot have this list of regions.
func CheckRegions(names []string) error {
	if size := len(strings.Join(names, ",")); size > MaxName { // the bound of a text in a stored tenant
		return fmt.Errorf("expected at most %d bytes, including a comma between the names, got %d", MaxName, size)
	}
	for i, name := range names {
		if !IsName(name) {
			return fmt.Errorf("expected the name of a region, such as eu, got %q%s", name, listHint(name))
		}
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("duplicate region %s", name)
		}
	}
	return nil
}

// IsRestricted reports whether the set excludes any region.
func (s RegionSet) IsRestricted() bool { return s.isRestricted }

// Allows reports whether a region is in the set. It does not allocate.
func (s RegionSet) Allows(region string) bool {
	if !s.isRestricted {
		return true
	}
	for rest := s.list; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, ",")
		if name == region {
			return true
		}
	}
	return false
}

// Intersect returns the regions that both sets allow, which may be none.
func (s RegionSet) Intersect(other RegionSet) RegionSet {
	switch {
	case !s.isRestricted:
		return other
	case !other.isRestricted, s == other:
		return s
	}
	both := slices.DeleteFunc(s.Names(), func(name string) bool { return !other.Allows(name) })
	return RegionSet{list: strings.Join(both, ","), isRestricted: true}
}

// Names returns the regions of a restricted set in their original order, and nil for any other set.
func (s RegionSet) Names() []string {
	if s.list == "" {
		return nil
	}
	return strings.Split(s.list, ",")
}

// String returns the names, separated by commas.
func (s RegionSet) String() string { return s.list }

// endpointRegions says where the endpoints of an upstream are.
type endpointRegions struct {
	names      []string
	hasUnknown bool // an endpoint has no region
	hasAny     bool // an endpoint set may have addresses in any region
}

func regionsOfEndpoints(endpoints []Address) (found endpointRegions) {
	for i := range endpoints {
		switch a := &endpoints[i]; {
		case a.Region != "":
			found.names = append(found.names, a.Region)
		case a.Set:
			found.hasAny = true
		default:
			found.hasUnknown = true
		}
	}
	slices.Sort(found.names)
	found.names = slices.Compact(found.names)
	return found
}

// ServesRegions reports whether the upstream can ever serve a request that must stay in some regions. An endpoint
// without a region rules that out, because the gateways of every region use it as their own.
func (s *CompiledUpstream) ServesRegions(regions RegionSet) bool {
	if !regions.isRestricted {
		return true
	}
	at := &s.endpointRegions
	return !at.hasUnknown && (at.hasAny || slices.ContainsFunc(at.names, regions.Allows))
}
