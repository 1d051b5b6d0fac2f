package mesh

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/source"
)

// The mesh knows a controller by the name of its token. If the controllers of two regions had the same name, each would
// delete the objects of the other. A controller therefore writes nothing while its name owns another region's routes.

// nameCheck is the result of the last search for such routes, with the state of the mesh for which it holds.
type nameCheck struct {
	table   api.RoutesVersion // the digest alone would not show that the same routes have another owner
	regions []string          // the other regions that have a live node
	rival   string            // the region whose routes this controller's name owns, or ""
}

// checkTokenName returns an error if the controller of another region has a token of the same name. A region without a
// live node does not count, because its routes may be this controller's own, from before a change of region.
func (m *Mesh) checkTokenName(ctx context.Context, all *api.Mesh) error {
	next := nameCheck{table: source.OwnNode(all).Routes, regions: otherLiveRegions(all, m.Region)}
	if len(next.regions) == 0 {
		return nil
	}
	if next.table != m.nameCheck.table || !slices.Equal(next.regions, m.nameCheck.regions) {
		routes, err := m.client.ListRoutes(ctx)
		if err != nil {
			return err
		}
		next.rival = m.rivalRegion(routes, next.regions)
		m.nameCheck = next
	}
	if m.nameCheck.rival == "" {
		return nil
	}
	return fmt.Errorf(
		"the token name %s already owns routes of region %s, so this controller in region %s writes nothing: "+
			"give each cluster's token its own name, such as kubernetes-REGION",
		m.source,
		m.nameCheck.rival,
		m.Region,
	)
}

// otherLiveRegions returns the regions that have a live node, except own, in order.
func otherLiveRegions(all *api.Mesh, own string) (regions []string) {
	for _, member := range all.Members {
		if member.Status == api.MemberAlive && member.Node.Region != own {
			regions = append(regions, member.Node.Region)
		}
	}
	slices.Sort(regions)
	return slices.Compact(regions)
}

// rivalRegion returns one of the regions in which this controller's name owns a route, or "".
func (m *Mesh) rivalRegion(routes []api.RouteSummary, regions []string) string {
	for _, route := range routes {
		if route.Source != m.source {
			continue
		}
		for _, region := range regions {
			// A route of the region eu.west also begins with "eu.".
			isOwn := len(m.Region) > len(region) && strings.HasPrefix(route.Name, m.Region+".")
			if strings.HasPrefix(route.Name, region+".") && !isOwn {
				return region
			}
		}
	}
	return ""
}
