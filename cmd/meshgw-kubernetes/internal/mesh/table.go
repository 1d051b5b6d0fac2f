package mesh

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"

	"github.com/meshgw/meshgw/cmd/meshgw-kubernetes/internal/derive"
)

// table is the part of the route table that this program has written.
type table struct {
	client  *api.Client
	source  string
	applied *routetable.Spec  // nil = unknown
	digest  string            // of the whole table then
	refused map[string]string // of applied

	isInDoubt bool // refused is new: a secret may just not have reached all nodes yet

	// olderNode names a node of an earlier release, if there is one. Such a node may refuse routes that are valid. To leave
	// them out would take their sites down during each upgrade, so the mesh keeps its table until the upgrade has ended.
	olderNode string
}

// apply applies a table without the objects that the mesh refuses: one of them must not hold up the others. It adds to
// refused why.
func (t *table) apply(ctx context.Context, spec *routetable.Spec, refused map[string]string) (err error) {
	if !reflect.DeepEqual(spec, t.applied) {
		// To ask all nodes first doubles the work. What they may lack are ports and their certificates.
		isRoutine := t.olderNode == "" && t.applied != nil && len(t.refused) == 0 && reflect.DeepEqual(spec.Listeners, t.applied.Listeners)
		before := t.refused
		t.applied = nil // a write that fails may have arrived
		if t.refused, err = t.write(ctx, *spec, isRoutine); err != nil {
			return fmt.Errorf("write the route table: %w", err)
		}
		t.applied, t.isInDoubt = spec, len(t.refused) > 0 && !maps.Equal(t.refused, before)
	}
	maps.Copy(refused, t.refused)
	return nil
}

func (t *table) write(ctx context.Context, spec routetable.Spec, force bool) (refused map[string]string, err error) {
	refused = map[string]string{}
	for {
		file, err := routefile.EncodeJSON(&spec)
		if err != nil {
			return nil, err
		}
		var compact bytes.Buffer // with its indentation, a table that fits in the mesh could be too large as a file
		if err := json.Compact(&compact, file); err != nil {
			return nil, err
		}
		applied, err := t.client.Apply(ctx, compact.Bytes(), api.ApplyOptions{Source: t.source, Force: force, Message: "changed in Kubernetes"})
		problem, _ := errors.AsType[*api.Problem](err)
		if problem == nil {
			t.digest = applied.Digest
			return refused, err
		}
		if t.olderNode != "" {
			return nil, fmt.Errorf("the old routes stay in service while node %s runs an earlier release: %w", t.olderNode, err)
		}
		bad := map[string]bool{}
		for _, mistake := range problem.Errors {
			if mistake.Object != "" && !mistake.Warning {
				bad[mistake.Object] = true
				if refused[mistake.Object] == "" {
					refused[mistake.Object] = message(mistake)
				}
			}
		}
		if !leaveOut(&spec, bad) {
			return nil, err // it is not about objects of ours
		}
	}
}

// message returns a mistake with its field in the object, in the words of the Gateway API.
func message(m api.Mistake) string {
	_, field, _ := strings.Cut(m.Field, "].")
	field = strings.NewReplacer("match[", "matches[", "path_regex", "path.value").Replace(field)
	return strings.TrimPrefix(field+": "+m.Detail, ": ")
}

// leaveOut removes objects from a table, and reports whether there were any. At first a route responds with an error
// instead, so that its requests don't fall to another one; if that is refused, too, its conditions are wrong.
func leaveOut(spec *routetable.Spec, bad map[string]bool) (found bool) {
	isBad := func(o routetable.Object) bool {
		found = found || bad[o.ID().String()]
		return bad[o.ID().String()]
	}
	spec.Listeners = slices.DeleteFunc(slices.Clone(spec.Listeners), func(l routetable.Listener) bool { return isBad(&l) })
	spec.Limits = slices.DeleteFunc(slices.Clone(spec.Limits), func(l routetable.Limit) bool { return isBad(&l) })
	spec.Routes = slices.DeleteFunc(slices.Clone(spec.Routes), func(r routetable.Route) bool { return isBad(&r) && reflect.DeepEqual(r, derive.Failing(&r)) })
	spec.Upstreams = slices.Clone(spec.Upstreams)
	for i := range spec.Upstreams {
		u := &spec.Upstreams[i]
		empty := routetable.Upstream{Name: u.Name}
		if u.Protocol == derive.TCP {
			empty.Protocol = u.Protocol
		}
		if !reflect.DeepEqual(*u, empty) && isBad(u) {
			*u = empty // its routes stay, and respond with 503
		}
	}
	for i := range spec.Routes {
		if r := &spec.Routes[i]; isBad(r) {
			*r = derive.Failing(r)
		}
	}
	return found
}
