package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// errNoEndpoint means that the route table does not have an endpoint.
var errNoEndpoint = errors.New("no upstream has an endpoint")

// weightChange is what drain or undrain does to an endpoint in the route table.
type weightChange struct {
	verb         string   // the name of the change in the history
	upstreams    []string // nil means all upstreams
	weightIn     func(upstream string) *int
	keepSessions bool // applies to the upstreams that have sticky sessions
	onlyFromZero bool // other weights stay, and the table is not written if it has no such endpoint
}

// applyTo changes an endpoint of u. It reports whether u has the endpoint, and whether that has changed.
func (c weightChange) applyTo(u *routetable.Upstream, endpoint string) (isFound, isChanged bool) {
	keep := c.keepsSessionsOf(u)
	for i := range u.Endpoints {
		e := &u.Endpoints[i]
		if !isSameEndpoint(e.URL, endpoint) {
			continue
		}
		isFound = true
		if c.onlyFromZero && (e.Weight == nil || *e.Weight > 0) {
			continue
		}
		weight := c.weightIn(u.Name)
		isChanged = isChanged || !reflect.DeepEqual(e.Weight, weight) || e.KeepSessions != keep
		e.Weight = weight
		e.KeepSessions = keep
	}
	return isFound, isChanged
}

func (c weightChange) keepsSessionsOf(u *routetable.Upstream) bool {
	return c.keepSessions && u.Balance != nil && u.Balance.Sticky != nil
}

const (
	maxEditAttempts = 20                     // enough for a deployment that drains many endpoints at once
	maxEditPause    = 250 * time.Millisecond // pauses are random, so that concurrent commands take turns
	maxSpreadTime   = 3 * time.Second        // how long an edit may take to reach the nodes that respond
)

// setWeight changes the weight of an endpoint, and returns the new
// version of the route table. Warnings of the node are printed to warn. After a concurrent edit, it starts again
// from the new table. An edit at another node can overwrite the change after it was accepted, so the table is read
// once more when the nodes agree.
func setWeight(
	ctx context.Context,
	client *api.Client,
	endpoint string,
	change weightChange,
	warn io.Writer,
) (version uint64, err error) {
	for range maxEditAttempts {
		edit, err := planWeightEdit(ctx, client, endpoint, change)
		if err != nil {
			return 0, err
		}
		if edit.changesNothing && (version > 0 || change.onlyFromZero) {
			return version, nil
		}
		applied, err := client.Apply(ctx, edit.doc, edit.options)
		printEditWarnings(warn, applied.Warnings)
		problem, isProblem := errors.AsType[*api.Problem](err)
		switch {
		case isProblem && problem.Status == http.StatusPreconditionFailed:
			loop.Pause(ctx, rand.N(maxEditPause))
		case err != nil || applied.ID == "":
			return applied.Version, err
		default:
			version = applied.Version
			awaitAgreement(ctx, client, endpoint, version)
		}
	}
	return 0, fmt.Errorf("the route table changed during each of %d attempts", maxEditAttempts)
}

// awaitAgreement waits until the nodes that respond serve version and give the endpoint the same weight. It gives up
// after maxSpreadTime or an error.
func awaitAgreement(ctx context.Context, client *api.Client, endpoint string, version uint64) {
	ctx, cancel := context.WithTimeout(ctx, maxSpreadTime)
	defer cancel()
	for {
		use, err := client.EndpointUse(ctx, endpoint)
		differs := func(n api.NodeUse) bool {
			first := use.Nodes[0]
			return n.RoutesVersion < version || n.Weight != first.Weight || n.KeepsSessions != first.KeepsSessions
		}
		if err != nil || !slices.ContainsFunc(use.Nodes, differs) || !loop.Pause(ctx, idleStep) {
			return
		}
	}
}

// weightEdit is a weightChange for one version of the route table. A node rejects it with status 412 if the table has
// changed since.
type weightEdit struct {
	doc            []byte
	options        api.ApplyOptions
	changesNothing bool
}

// planWeightEdit reads the route table, and returns the edit that applies change to it.
func planWeightEdit(
	ctx context.Context,
	client *api.Client,
	endpoint string,
	change weightChange,
) (*weightEdit, error) {
	doc, etag, err := client.Document(ctx, "", true)
	if err != nil {
		return nil, err
	}
	file, err := routefile.Decode(nil, routefile.Source{Data: doc})
	if err != nil {
		return nil, fmt.Errorf("read the route table: %w", err)
	}
	for _, name := range change.upstreams {
		isListed := func(u routetable.Upstream) bool { return u.Name == name && findEndpoint(u, endpoint) != nil }
		if !slices.ContainsFunc(file.Spec.Upstreams, isListed) {
			return nil, fmt.Errorf("%w %s and the name %q", errNoEndpoint, endpoint, name)
		}
	}
	var changed routetable.Spec
	anyKept := false
	changesNothing := true
	for _, u := range file.Spec.Upstreams {
		if !isSelected(change.upstreams, u.Name) {
			continue
		}
		if isFound, isChanged := change.applyTo(&u, endpoint); isFound {
			changed.Upstreams = append(changed.Upstreams, u)
			anyKept = anyKept || change.keepsSessionsOf(&u)
			changesNothing = changesNothing && !isChanged
		}
	}
	if len(changed.Upstreams) == 0 {
		return nil, fmt.Errorf("%w %s; there are: %s", errNoEndpoint, endpoint, someEndpoints(file.Spec))
	}
	if change.keepSessions && !anyKept {
		return nil, fmt.Errorf(
			"%s has no sessions to keep, because none of its upstreams has balance.sticky: drain it without --keep-sessions",
			endpoint,
		)
	}
	if doc, err = routefile.EncodeYAML(&changed); err != nil {
		return nil, err
	}
	options := api.ApplyOptions{IfMatch: etag, Message: change.verb + " " + endpoint}
	return &weightEdit{doc: doc, options: options, changesNothing: changesNothing}, nil
}

func someEndpoints(spec *routetable.Spec) string {
	const most = 10
	var urls []string
	for _, u := range spec.Upstreams {
		for _, e := range u.Endpoints {
			urls = append(urls, e.URL)
		}
	}
	slices.Sort(urls)
	return cmp.Or(prose.List(slices.Compact(urls), most), "none")
}
