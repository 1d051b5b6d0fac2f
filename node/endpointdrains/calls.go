package endpointdrains

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/state/datastate"
	"github.com/meshgw/meshgw/internal/state/saved"
)

// confirmTimeout is enough for a busy node far away. A caller that must be sure goes on to ask for the endpoint's use.
const confirmTimeout = 3 * time.Second

// commitKey makes all changes take turns, because one change can affect several entries.
const commitKey = "drains"

func (d *Drains) calls() []admincalls.Call {
	const waits = " The call waits a few seconds at most for the other nodes and the Envoys, " +
		"and lists the late ones in `unconfirmed`."
	return admincalls.Group("Drained endpoints", []admincalls.Call{
		{
			Pattern: "GET /v1/endpoints/drains",
			ID:      "listEndpointDrains",
			Since:   "0.11.0",
			Roles:   admincalls.Readers | admincalls.Teams,
			Needs:   datastate.Incomplete,
			About:   "List the drains of endpoints. A weight of 0 in the route table is not listed.",
			Query:   admincalls.Strict,
			Result:  []api.EndpointDrain{},
			Handle:  d.list,
		},
		{
			Pattern: "POST /v1/endpoints/drain",
			ID:      "drainEndpoint",
			Since:   "0.11.0",
			Roles:   admincalls.Write | admincalls.Team,
			Needs:   datastate.Empty,
			About: "Take an endpoint out of use, until it is undrained or removed from the route table. " +
				"`GET /v1/endpoints` then tells when it can be stopped." + waits,
			Params: []admincalls.Param{admincalls.Boolean("dry_run", "Returns the result without making the change.")},
			Query:  admincalls.Strict,
			Body:   api.EndpointDrainRequest{},
			Result: api.EndpointDrainChange{},
			Statuses: admincalls.Statuses{
				404: "The route table does not have the endpoint, or one of the upstreams does not.",
				409: "A member of the mesh runs 0.10.0. Give the endpoint the weight 0 in the route table instead.",
				422: "The request is invalid, there are no sessions to keep, or the mesh has too many drains.",
				507: admincalls.DiskFull,
			},
			Audit:  admincalls.NamesAll(objectsOf),
			Handle: admincalls.WithBody(d.drain),
		},
		{
			Pattern: "POST /v1/endpoints/undrain",
			ID:      "undrainEndpoint",
			Since:   "0.11.0",
			Roles:   admincalls.Write | admincalls.Team,
			Needs:   datastate.Incomplete,
			About: "End all drains of an endpoint, or those that were made for some upstreams. `drains` is empty if " +
				"there was none. A weight of 0 in the route table stays." + waits,
			Query:    admincalls.Strict,
			Body:     api.EndpointScope{},
			Result:   api.EndpointDrainChange{},
			Statuses: admincalls.Statuses{422: "The URL or the list of upstreams is empty.", 507: admincalls.DiskFull},
			Audit:    admincalls.NamesAll(objectsOf),
			Handle:   admincalls.WithBody(d.undrain),
		},
	})
}

// objectsOf returns the objects of a change, for the audit log.
func objectsOf(c api.EndpointDrainChange) (objects []string) {
	for i, drain := range c.Drains {
		if i == 0 {
			objects = append(objects, admincalls.Object("endpoint", drain.URL))
		}
		if drain.Upstream != "" {
			objects = append(objects, admincalls.Object("upstream", drain.Upstream))
		}
	}
	return objects
}

func (d *Drains) drain(r *admincalls.Request, ask api.EndpointDrainRequest) (api.EndpointDrainChange, error) {
	var result api.EndpointDrainChange
	if err := checkScope(ask.EndpointScope); err != nil {
		return result, err
	}
	if err := d.cfg.CheckUpgraded("a drain outside the route table"); err != nil {
		return result, err
	}
	scope, err := teamsDrainScope(r.Caller.Team, ask.EndpointScope, d.cfg.Table())
	if err != nil {
		return result, err
	}
	ask.EndpointScope = scope
	isDryRun := r.Query.Bool("dry_run")
	late, err := d.commit(r, func() (change []byte, err error) {
		now := d.cfg.Now().UTC()
		var written index
		written, result, err = planDrain(ask, d.cfg.Table(), *d.index.Load(), r.Caller.Name, now)
		if err != nil || isDryRun {
			return nil, err
		}
		// An equal drain is written again, so that it also beats an undrain that this node has missed.
		for s, drain := range written {
			content, err := json.Marshal(drain)
			if err != nil {
				return nil, fmt.Errorf("encode drain: %w", err)
			}
			change = append(change, d.values.PrepareSet(now, s.key(), content)...)
		}
		return change, nil
	})
	result.UsedBy = withoutForeignNames(r, result.UsedBy)
	if err != nil || isDryRun {
		return result, err
	}
	result.Unconfirmed = late
	d.log(r, result.Drains, "endpoint drained")
	return result, nil
}

func (d *Drains) undrain(r *admincalls.Request, ask api.EndpointScope) (api.EndpointDrainChange, error) {
	var result api.EndpointDrainChange
	if err := checkScope(ask); err != nil {
		return result, err
	}
	if err := checkOwnUpstreams(r.Caller.Team, ask); err != nil {
		return result, err
	}
	late, err := d.commit(r, func() (change []byte, _ error) {
		var ended index
		current := *d.index.Load()
		ended, result = planUndrain(teamsUndrainScope(r, ask, current), current)
		for s := range ended {
			change = append(change, d.values.PrepareClear(d.cfg.Now(), s.key())...)
		}
		return change, nil
	})
	if err != nil {
		return result, err
	}
	result.Unconfirmed = late
	result.RoutesVersion = d.cfg.Table().Version()
	d.log(r, result.Drains, "endpoint undrained")
	return result, nil
}

// commit saves the change that prepare returns, puts it into effect, and returns the nodes and Envoys that have not
// confirmed it in time. prepare returns nil if there is nothing to change.
func (d *Drains) commit(r *admincalls.Request, prepare func() ([]byte, error)) (late []string, err error) {
	var change []byte
	err = d.saved.Commit(commitKey, func() (_ []byte, err error) {
		change, err = prepare()
		return change, err
	})
	if problem, ok := errors.AsType[*api.Problem](err); ok {
		return nil, problem
	}
	if err != nil {
		return nil, saved.Problem("drain of the endpoint", err)
	}
	if change == nil {
		return nil, nil
	}
	d.cfg.Enforce()
	request := confirm.Request{Service: StateName, Body: change, Flush: d.saved.File.Flush}
	late = d.cfg.Mesh.Await(r.Context(), api.WaitOptions{Wait: "all", Timeout: confirmTimeout}, request).Late
	return append(late, d.cfg.Envoys.AwaitBriefly(r.Context())...), nil
}

func (d *Drains) log(r *admincalls.Request, drains []api.EndpointDrain, message string) {
	for _, drain := range drains {
		d.cfg.Log.Info().
			Str("endpoint", drain.URL).
			Str("upstream", drain.Upstream).
			Str("by", r.Caller.Name).
			Msg(message)
	}
}
