package source

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// Table is the part of the route table that a controller has written. It is not safe for concurrent use.
type Table struct {
	Client  *api.Client
	Source  string
	Message string // the reason that the history shows for each change

	// StandIn returns a route that responds to the requests of a refused route with an error. For its own result, it
	// must return an equal route.
	StandIn func(*routetable.Route) routetable.Route

	// Describe words the reason for a refusal.
	Describe func(api.Mistake) string

	// CheckAlways makes all nodes check every change first. A controller needs it if its routes can name files.
	CheckAlways bool

	// OlderNode names a node that runs an earlier release, if there is one. Such a node may refuse valid routes. Leaving
	// these routes out would take their sites down during each upgrade, so the mesh keeps its table until the upgrade has
	// ended.
	OlderNode string

	applied *routetable.Spec  // nil if it is unknown
	version uint64            // the whole table's version after that write
	digest  string            // the whole table's digest after that write
	refused map[string]string // the objects in applied that the mesh has refused

	isInDoubt bool // the refusals are new, and a secret may just not have reached all nodes yet
}

// Compare takes the digest of the mesh's route table. If someone else has changed the table, the next call of Apply
// writes all objects again. That creates a new version only if something is missing.
func (t *Table) Compare(digest string) {
	if digest != t.digest || t.isInDoubt {
		t.Forget()
	}
}

// Forget makes the next call of Apply write all objects again.
func (t *Table) Forget() { t.applied = nil }

// Apply applies a table without the objects that the mesh refuses, so that one bad object does not block the others. It
// records the reasons in refused.
func (t *Table) Apply(ctx context.Context, spec *routetable.Spec, refused map[string]string) (err error) {
	if !reflect.DeepEqual(spec, t.applied) {
		before := t.refused
		inMesh := t.applied
		if t.OlderNode != "" || len(t.refused) > 0 {
			inMesh = nil
		}
		t.applied = nil // a failed write may still have been applied
		if t.refused, err = t.write(ctx, *spec, inMesh); err != nil {
			return fmt.Errorf("write the route table: %w", err)
		}
		t.applied = spec
		t.isInDoubt = len(t.refused) > 0 && !maps.Equal(t.refused, before)
	}
	maps.Copy(refused, t.refused)
	return nil
}

// write sends a table. inMesh is the table that the mesh has accepted as a whole before, or nil.
func (t *Table) write(
	ctx context.Context,
	spec routetable.Spec,
	inMesh *routetable.Spec,
) (refused map[string]string, err error) {
	// Checking with all nodes first doubles the work. Nodes can only lack ports and their certificates, so the check is
	// skipped if the listeners are unchanged.
	force := !t.CheckAlways && inMesh != nil && reflect.DeepEqual(spec.Listeners, inMesh.Listeners)
	if changed, deleted := changesSince(inMesh, &spec); changed != nil {
		// If the mesh rejects the changes, the whole table follows. Someone else may have edited the table.
		o := api.ApplyOptions{Force: force, Partial: true, Delete: deleted, IfMatch: api.ETag(t.version, t.digest)}
		if problem, err := t.send(ctx, changed, o); problem == nil {
			return nil, err
		}
	}
	refused = map[string]string{}
	for {
		problem, err := t.send(ctx, &spec, api.ApplyOptions{Force: force})
		if problem == nil {
			return refused, err
		}
		if t.OlderNode != "" {
			return nil, fmt.Errorf("the old routes stay in service while node %s runs an earlier release: %w",
				t.OlderNode, err)
		}
		bad := map[string]bool{}
		for _, mistake := range t.mistakes(ctx, &spec, problem) {
			if mistake.Object != "" && !mistake.Warning {
				bad[mistake.Object] = true
				if refused[mistake.Object] == "" {
					refused[mistake.Object] = t.Describe(mistake)
				}
			}
		}
		if !t.leaveOut(&spec, bad) {
			return nil, err // the error does not concern this program's objects
		}
	}
}

// mistakes returns the reasons for a refusal. If a node could not serve the objects, for example because a file is
// missing, only the check names these objects.
func (t *Table) mistakes(ctx context.Context, spec *routetable.Spec, problem *api.Problem) []api.Mistake {
	all := problem.Errors
	if !t.CheckAlways || problem.Status != http.StatusConflict {
		return all
	}
	file, _ := routefile.EncodeCompactJSON(spec) // send has encoded it before
	// If the check fails, the caller reports the refusal.
	check, _ := t.Client.Check(ctx, file, api.ApplyOptions{Source: t.Source})
	for _, node := range check.Nodes {
		for _, mistake := range node.Problems {
			mistake.Detail += " (on node " + node.Node + ")"
			all = append(all, mistake)
		}
	}
	return all
}

// maxDeletedBytes bounds the list of deleted objects, which is part of the URL. Escaped, the list still fits in the
// 8 KiB that a proxy in front of the admin API commonly allows.
const maxDeletedBytes = 4 << 10

// changesSince returns the new and changed objects of a table, and the deleted objects as in api.ApplyOptions.Delete.
// changed is nil if the whole table must be sent, because before is nil or too many objects are deleted.
func changesSince(before, now *routetable.Spec) (changed *routetable.Spec, deleted string) {
	if before == nil {
		return nil, ""
	}
	was := before.Objects()
	is := now.Objects()
	left := map[routetable.ID]routetable.Object{}
	changed = new(routetable.Spec)
	for o := range was.All {
		left[o.ID()] = o
	}
	for o := range is.All {
		if !reflect.DeepEqual(o, left[o.ID()]) {
			changed.Add(o)
		}
		delete(left, o.ID())
	}
	var names []string
	for _, id := range slices.SortedFunc(maps.Keys(left), routetable.ID.Compare) {
		names = append(names, id.String())
	}
	deleted = strings.Join(names, ",")
	if len(deleted) > maxDeletedBytes {
		return nil, ""
	}
	return changed, deleted
}

// send applies objects. If the mesh rejects them, problem is the same as err.
func (t *Table) send(ctx context.Context, spec *routetable.Spec, o api.ApplyOptions) (problem *api.Problem, err error) {
	// With indentation, a table that fits in the mesh could be too large as a file.
	file, err := routefile.EncodeCompactJSON(spec)
	if err != nil {
		return nil, err
	}
	o.Source = t.Source
	o.Message = t.Message
	applied, err := t.Client.Apply(ctx, file, o)
	problem, _ = errors.AsType[*api.Problem](err)
	if problem == nil {
		t.version = applied.Version
		t.digest = applied.Digest
	}
	return problem, err
}

// leaveOut removes objects from a table, and reports whether it found any. A refused route is first replaced by a route that
// responds with an error, so that its requests do not fall through to another route. If the replacement is refused too, the
// route's match conditions are invalid, and the route is removed.
func (t *Table) leaveOut(spec *routetable.Spec, bad map[string]bool) (found bool) {
	isBad := func(o routetable.Object) bool {
		found = found || bad[o.ID().String()]
		return bad[o.ID().String()]
	}
	spec.Listeners = slices.DeleteFunc(slices.Clone(spec.Listeners), func(l routetable.Listener) bool {
		return isBad(&l)
	})
	spec.Limits = slices.DeleteFunc(slices.Clone(spec.Limits), func(l routetable.Limit) bool { return isBad(&l) })
	spec.Routes = slices.DeleteFunc(slices.Clone(spec.Routes), func(r routetable.Route) bool {
		return isBad(&r) && reflect.DeepEqual(r, t.StandIn(&r))
	})
	spec.Upstreams = slices.Clone(spec.Upstreams)
	for i := range spec.Upstreams {
		u := &spec.Upstreams[i]
		empty := routetable.Upstream{Name: u.Name}
		if u.Protocol == "tcp" {
			empty.Protocol = u.Protocol
		}
		if !reflect.DeepEqual(*u, empty) && isBad(u) {
			*u = empty // its routes stay, and respond with 503
		}
	}
	for i := range spec.Routes {
		if r := &spec.Routes[i]; isBad(r) {
			*r = t.StandIn(r)
		}
	}
	return found
}
