package regiondrain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/state/owned"
	"github.com/meshgw/meshgw/internal/state/saved"
)

const maxReason = 256 // bytes

// adminAPI has the feature's handlers in the admin API.
type adminAPI struct {
	node     *feature.Host
	store    *store
	topology Topology
}

func (a *adminAPI) calls() []admincalls.Call {
	const waits = " The call waits a few seconds at most for the other nodes, and lists the late nodes in `unconfirmed`."
	return admincalls.Group("Drained regions", []admincalls.Call{
		{
			Pattern: "GET /v1/features/region-drains",
			ID:      "listRegionDrains",
			Roles:   admincalls.Readers,
			Needs:   datastate.Incomplete,
			About:   "List the drained regions.",
			Result:  []api.RegionDrain{},
			Handle:  func(*admincalls.Request) (any, error) { return a.store.list(), nil },
		},
		{
			Pattern: "POST /v1/features/region-drains/drain",
			ID:      "drainRegion",
			Roles:   admincalls.Write,
			Needs:   datastate.Empty,
			About:   "Take the endpoints of a region out of use." + waits,
			Body:    api.RegionDrainRequest{},
			Result:  api.RegionDrainChange{},
			Statuses: admincalls.Statuses{
				409: "The mesh has the maximum number of drains.",
				422: "The region or the upstream is unknown, or the reason is too long.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.NamesAll(objectsOf),
			Handle: admincalls.WithBody(a.drain),
		},
		{
			Pattern:  "POST /v1/features/region-drains/undrain",
			ID:       "undrainRegion",
			Roles:    admincalls.Write,
			Needs:    datastate.Incomplete,
			About:    "End the drain of a region." + waits,
			Body:     api.RegionScope{},
			Result:   api.RegionDrainChange{},
			Statuses: admincalls.Statuses{404: "There is no such drain.", 507: admincalls.DiskFull},
			Audit:    admincalls.NamesAll(objectsOf),
			Handle:   admincalls.WithBody(a.undrain),
		},
	})
}

func (a *adminAPI) drain(r *admincalls.Request, ask api.RegionDrainRequest) (result api.RegionDrainChange, err error) {
	upstreams := a.topology.Upstreams()
	if err := validate(ask, a.topology.Regions(), upstreams); err != nil {
		return result, err
	}
	scope := ask.RegionScope
	rec := record{Reason: ask.Reason, By: r.Caller.Name, Since: a.node.Now().UTC()}
	if earlier, ok := a.store.find(scope); ok {
		rec.Since = earlier.Since
	}
	content, err := json.Marshal(rec)
	if err != nil {
		return result, fmt.Errorf("encode drain: %w", err)
	}
	if err := a.store.saved.Put(keyOf(scope), owned.Value{Content: content}); err != nil {
		return result, saved.Problem("drain of region "+scope.Region, err)
	}
	a.log(scope, r, "region drained")
	result = a.confirmAll(r.Context(), change{Scope: scope, IsDrained: true})
	result.RegionDrain = api.RegionDrain{RegionScope: scope, Reason: rec.Reason, By: rec.By, Since: rec.Since}
	result.Stranded = stranded(scope, upstreams, a.store.isDrained)
	return result, nil
}

// validate rejects a drain that would have no effect because of a typing error.
func validate(ask api.RegionDrainRequest, regions []string, upstreams []Upstream) error {
	invalid := func(format string, args ...any) error {
		return api.NewProblem(http.StatusUnprocessableEntity, format, args...)
	}
	isKnown := ask.Upstream == ""
	for _, u := range upstreams {
		regions = append(regions, u.Regions...)
		isKnown = isKnown || u.Name == ask.Upstream
	}
	regions = slices.DeleteFunc(regions, func(region string) bool { return region == "" })
	slices.Sort(regions)
	switch {
	case !slices.Contains(regions, ask.Region):
		return invalid(
			"region: expected one of %s, got %.100q",
			strings.Join(slices.Compact(regions), ", "),
			ask.Region,
		)
	case !isKnown:
		return invalid("upstream: the route table has no upstream %.100q", ask.Upstream)
	case len(ask.Reason) > maxReason:
		return invalid("reason: expected at most %d bytes, got %d", maxReason, len(ask.Reason))
	}
	return nil
}

// stranded returns the upstreams that keep using a drained region, because no other region can take their requests.
func stranded(scope api.RegionScope, upstreams []Upstream, isDrained func(region, upstream string) bool) []string {
	var names []string
	for _, u := range upstreams {
		isInScope := scope.Upstream == "" || scope.Upstream == u.Name
		canLeave := slices.ContainsFunc(u.Fallbacks, func(region string) bool { return !isDrained(region, u.Name) })
		usesRegion := slices.Contains(u.Regions, scope.Region) || slices.Contains(u.Regions, "")
		if isInScope && usesRegion && !canLeave {
			names = append(names, u.Name)
		}
	}
	slices.Sort(names)
	return names
}

func (a *adminAPI) undrain(r *admincalls.Request, scope api.RegionScope) (result api.RegionDrainChange, err error) {
	ended, _ := a.store.find(scope)
	err = a.store.saved.Remove(keyOf(scope), "")
	if errors.Is(err, owned.ErrUnknown) {
		const format = "there is no drain of %.200s: `meshgw region list` shows the drains"
		return result, api.NewProblem(http.StatusNotFound, format, scope.Text())
	}
	if err != nil {
		return result, saved.Problem("drain of region "+scope.Region, err)
	}
	a.log(scope, r, "region undrained")
	result = a.confirmAll(r.Context(), change{Scope: scope})
	result.RegionDrain = ended
	for _, other := range a.store.list() {
		overlaps := scope.Upstream == "" || other.Upstream == ""
		if other.Region == scope.Region && overlaps {
			result.Remaining = append(result.Remaining, other.RegionScope)
		}
	}
	return result, nil
}

func (a *adminAPI) log(scope api.RegionScope, r *admincalls.Request, message string) {
	a.node.Log.Info().
		Str("drained_region", scope.Region).
		Str("upstream", scope.Upstream).
		Str("by", r.Caller.Name).
		Msg(message)
}

// confirmAll waits until all nodes have saved a change, and lists the nodes and Envoys that are late.
func (a *adminAPI) confirmAll(ctx context.Context, c change) (result api.RegionDrainChange) {
	request, _ := json.Marshal(c) // strings and a boolean always encode
	result.Confirmed, result.Unconfirmed = a.node.Confirm(ctx, api.WaitOptions{}, confirmService, request)
	result.Unconfirmed = append(result.Unconfirmed, a.node.Envoys.AwaitBriefly(ctx)...)
	return result
}

// objectsOf returns the objects of a change, for the audit log.
func objectsOf(c api.RegionDrainChange) []string {
	objects := []string{admincalls.Object("region", c.Region)}
	if c.Upstream != "" {
		objects = append(objects, admincalls.Object("upstream", c.Upstream))
	}
	return objects
}
