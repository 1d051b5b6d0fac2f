package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// weightsBeforeDrain returns the last weight other than 0 that an endpoint had in each upstream. A nil weight is the
// default. unknown names the upstreams for which the history does not reach back that far.
func weightsBeforeDrain(
	ctx context.Context,
	client *api.Client,
	endpoint string,
) (weights map[string]*int, unknown []string, err error) {
	upstreams, err := upstreamsAt(ctx, client, "")
	if err != nil {
		return nil, nil, err
	}
	history, err := client.History(ctx)
	if err != nil {
		return nil, nil, err
	}
	weights = map[string]*int{}
	for _, u := range upstreams {
		if findEndpoint(u, endpoint) == nil {
			continue
		}
		e, err := lastInRotation(ctx, client, history, u, endpoint)
		switch {
		case err != nil:
			return nil, nil, fmt.Errorf(
				"read the upstreams before the drain, or give the weight with --weight: %w",
				err,
			)
		case e == nil:
			unknown = append(unknown, u.Name)
		default:
			weights[u.Name] = e.Weight
		}
	}
	return weights, unknown, nil
}

// lastInRotation follows an upstream back through the history, which has the newest changeset first. It returns the
// endpoint as it last was with a weight other than 0, or nil if the history or the endpoint ends before that.
func lastInRotation(
	ctx context.Context,
	client *api.Client,
	history []api.Changeset,
	u routetable.Upstream,
	endpoint string,
) (*routetable.Endpoint, error) {
	for {
		e := findEndpoint(u, endpoint)
		if e == nil || e.Weight == nil || *e.Weight > 0 {
			return e, nil
		}
		var err error
		if u, history, err = previousUpstream(ctx, client, history, u.Name); err != nil {
			return nil, err
		}
	}
}

// previousUpstream returns an upstream as it was before its newest change, and the changesets that are older than that
// change. The upstream is empty if it did not exist then, or if the history has no change of it.
func previousUpstream(
	ctx context.Context,
	client *api.Client,
	history []api.Changeset,
	name string,
) (u routetable.Upstream, older []api.Changeset, err error) {
	for i, changeset := range history {
		for _, c := range changeset.Changes {
			if c.Kind != routetable.KindUpstream || c.Name != name {
				continue
			}
			older = history[i+1:]
			switch {
			case c.Before != "":
				err = json.Unmarshal([]byte(c.Before), &u)
			case c.Op == api.OpUpdate && len(older) > 0:
				// A large changeset has no copies of its later objects.
				u, err = upstreamAt(ctx, client, older[0].ID, name)
			}
			return u, older, err
		}
	}
	return u, nil, nil
}

// upstreamAt returns an upstream of a version of the route table. The upstream is empty if that version lacks it.
func upstreamAt(ctx context.Context, client *api.Client, version, name string) (routetable.Upstream, error) {
	upstreams, err := upstreamsAt(ctx, client, version)
	for _, u := range upstreams {
		if u.Name == name {
			return u, nil
		}
	}
	return routetable.Upstream{}, err
}

// upstreamsAt returns the upstreams of a version of the route table. An empty version means the current version.
func upstreamsAt(ctx context.Context, client *api.Client, version string) ([]routetable.Upstream, error) {
	doc, _, err := client.Document(ctx, version, true)
	if err != nil {
		return nil, err
	}
	file, err := routefile.Decode(nil, routefile.Source{Data: doc})
	if err != nil {
		return nil, fmt.Errorf("read the route table: %w", err)
	}
	return file.Spec.Upstreams, nil
}

// findEndpoint returns nil if the upstream does not have the endpoint.
func findEndpoint(u routetable.Upstream, endpoint string) *routetable.Endpoint {
	for i, e := range u.Endpoints {
		if isSameEndpoint(e.URL, endpoint) {
			return &u.Endpoints[i]
		}
	}
	return nil
}
