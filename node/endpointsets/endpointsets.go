package endpointsets

import (
	"errors"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/routetable/endpointset"
)

// Sets are the endpoint sets of the mesh, as the admin API shows and changes them. It is safe for
// concurrent use.
type Sets struct {
	*saved.Map
	sets   *endpointset.Sets
	node   string
	region string // the region of this node
	leases leases

	now     func() time.Time
	changed func()
}

// New returns the endpoint sets of a node in region. changed is called after each change.
func New(node, region string, now func() time.Time, changed func()) *Sets {
	s := &Sets{sets: endpointset.New(), node: node, region: region, now: now, changed: changed}
	s.leases.byName = map[string]*lease{}
	s.Map = saved.NewMap(saved.MapConfig{
		File:   "endpoint-sets.snapshot",
		Values: s.sets.Values(),
		Merge:  s.sets.Merge,
		Now:    now,
		Changed: func() {
			s.leases.isComplete.Store(false)
			changed()
		},
	})
	return s
}

// HasExisted reports whether a set has or had a part in a region.
func (s *Sets) HasExisted(name, region string) bool { return s.sets.HasExisted(name, region) }

// Find returns the parts of a set, or nil if there is none. A part that has expired at this node has no addresses, even
// if that has not been saved yet. Neither has a part of this region that is only for another node.
func (s *Sets) Find(name string) []endpointset.Part {
	parts := s.sets.Find(name)
	i := slices.IndexFunc(parts, func(p endpointset.Part) bool { return p.Region == s.region })
	if i < 0 {
		return parts
	}
	isForeign := parts[i].OnlyFor != "" && parts[i].OnlyFor != s.node
	if isForeign || (s.keeps(parts[i]) && !s.leases.isValid(name)) {
		parts = slices.Clone(parts)
		parts[i].Addresses = nil
	}
	return parts
}

// Regions returns the regions in which a set has a part.
func (s *Sets) Regions(name string) (regions []string) {
	for _, p := range s.sets.Find(name) {
		regions = append(regions, p.Region)
	}
	return regions
}

// Parts yields the name and the region of each part of each set, in order.
func (s *Sets) Parts() iter.Seq2[string, string] {
	return func(yield func(name, region string) bool) {
		for _, name := range s.sets.Names() {
			for _, p := range s.sets.Find(name) {
				if !yield(name, p.Region) {
					return
				}
			}
		}
	}
}

// Sources returns the programs that own parts of sets, by name. The result must not be modified.
func (s *Sets) Sources() map[string]owned.Source { return s.sets.Sources() }

// The methods below serve the admin calls. Their errors are *api.Problem.

// EndpointSets returns all sets, by name and region.
func (s *Sets) EndpointSets() []api.EndpointSet {
	all := []api.EndpointSet{}
	for _, name := range s.sets.Names() {
		for _, p := range s.Find(name) {
			all = append(all, apiSet(name, p))
		}
	}
	return all
}

// PutEndpointSet gives a set its addresses in this region. They are on disk when it returns.
func (s *Sets) PutEndpointSet(ask api.EndpointSetRequest, source string) (api.EndpointSet, error) {
	if ask.Region != "" && ask.Region != s.region {
		return api.EndpointSet{}, api.NewProblem(
			http.StatusUnprocessableEntity,
			"region: this node writes the addresses of region %s: send those of %s to a node there",
			s.region,
			ask.Region,
		)
	}
	p := endpointset.Part{Region: s.region, Source: source}
	for _, text := range ask.Addresses {
		a, err := endpointset.ParseAddress(text)
		if err != nil {
			return api.EndpointSet{}, api.NewProblem(http.StatusUnprocessableEntity, "addresses: %v", err)
		}
		p.Addresses = append(p.Addresses, a)
	}
	if ask.Lifetime != "" {
		lifetime, err := time.ParseDuration(ask.Lifetime)
		if err != nil || lifetime < endpointset.MinLifetime || lifetime > endpointset.MaxLifetime {
			return api.EndpointSet{}, api.NewProblem(
				http.StatusUnprocessableEntity,
				"lifetime: %q is not a duration from 1s to 24h",
				ask.Lifetime,
			)
		}
		p.Lifetime = lifetime
		p.Keeper = s.node
	}
	if ask.NodeOnly {
		p.OnlyFor = s.node
	}
	if err := s.putAndLease(ask.Name, p); err != nil {
		return api.EndpointSet{}, saved.Problem("endpoint set "+ask.Name, err)
	}
	set := s.part(ask.Name, s.region)
	set.Warning = owned.Warning("endpoint set "+ask.Name, set.Source, source)
	return set, nil
}

func (s *Sets) put(name string, p endpointset.Part) error {
	key, value, err := endpointset.Entry(name, p)
	if err != nil {
		return err
	}
	return s.Put(key, value)
}

// RemoveEndpointSet removes a set from this region.
func (s *Sets) RemoveEndpointSet(name, source string) (api.EndpointSet, error) {
	return s.RemoveEndpointSetIn(name, s.region, source)
}

// RemoveEndpointSetIn removes a set from any region, such as a region that has no nodes any more.
func (s *Sets) RemoveEndpointSetIn(name, region, source string) (api.EndpointSet, error) {
	removed := s.part(name, region)
	err := s.Remove(endpointset.Key(name, region), source)
	if others := s.Regions(name); errors.Is(err, owned.ErrUnknown) && len(others) > 0 {
		return api.EndpointSet{}, api.NewProblem(
			http.StatusNotFound,
			`endpoint set %s is not in region %s, but in %s: name the region with --region, or "region" in the API`,
			name,
			region,
			strings.Join(others, ", "),
		)
	}
	if err != nil {
		return api.EndpointSet{}, saved.Problem("endpoint set "+name, err)
	}
	return removed, nil
}

// part returns what a set has in a region.
func (s *Sets) part(name, region string) api.EndpointSet {
	for _, p := range s.sets.Find(name) {
		if p.Region == region {
			return apiSet(name, p)
		}
	}
	return api.EndpointSet{Name: name, Region: region, Addresses: []string{}}
}

func apiSet(name string, p endpointset.Part) api.EndpointSet {
	set := api.EndpointSet{
		Name:      name,
		Region:    p.Region,
		Addresses: make([]string, len(p.Addresses)),
		Source:    p.Source,
		Node:      p.OnlyFor,
	}
	for i, a := range p.Addresses {
		set.Addresses[i] = a.String()
	}
	if p.Lifetime > 0 {
		set.Lifetime = p.Lifetime.String()
	}
	return set
}
