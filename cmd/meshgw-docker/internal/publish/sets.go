package publish

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/source"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// renewPause is the shortest time between two renewals, so that a burst of plans causes only one.
const renewPause = 250 * time.Millisecond

// setWriter writes the endpoint sets, and renews them while they are up to date. If writes keep failing, the sets
// therefore expire instead of keeping outdated addresses.
type setWriter struct {
	*Publisher
	sets    source.Values
	renewed time.Time
}

func newSetWriter(p *Publisher) *setWriter {
	// On another host, a container's address belongs to another container.
	options := api.EndpointSetRequest{Lifetime: p.lifetime.String(), NodeOnly: true}
	return &setWriter{Publisher: p, sets: source.EndpointSets(p.client, options)}
}

func (w *setWriter) write(ctx context.Context, current *plan.Plan) (notes []plan.Note, err error) {
	defer func() {
		if err != nil {
			w.sets.Known = nil // a failed write may still have been applied
		}
	}()
	refused := map[string]string{}
	if err := w.put(ctx, current, refused); err != nil {
		return nil, err
	}
	w.routes.put(current)
	if time.Since(w.renewed) < renewPause {
		return refusals(current, refused), nil
	}
	w.renewed = time.Now()
	result, err := w.client.RenewEndpointSets(ctx)
	if err != nil {
		return nil, fmt.Errorf("renew the endpoint sets: %w", err)
	}
	if result.Renewed != len(w.sets.Known) { // the node has restarted, or someone has changed a set
		w.sets.Known = nil
		err = w.put(ctx, current, refused)
	}
	return refusals(current, refused), err
}

func (w *setWriter) put(ctx context.Context, current *plan.Plan, refused map[string]string) error {
	if w.sets.Known == nil {
		if err := w.read(ctx); err != nil {
			return fmt.Errorf("read the endpoint sets: %w", err)
		}
	}
	if err := w.sets.Put(ctx, current.Sets, refused); err != nil {
		return err
	}
	return w.sets.RemoveOthers(ctx, current.Sets)
}

// read finds the sets that this program owns. They all count as changed, because only a write starts a new lifetime.
func (w *setWriter) read(ctx context.Context) error {
	mesh, err := w.client.Mesh(ctx)
	if err != nil {
		return err
	}
	all, err := w.client.EndpointSets(ctx)
	if err != nil {
		return err
	}
	region := source.OwnNode(&mesh).Node.Region
	w.sets.Known = map[string]string{}
	for _, set := range all {
		if set.Source == w.source && set.Region == region {
			w.sets.Known[set.Name] = "unknown"
		}
	}
	return nil
}

// removeLeftovers removes this host's sets from the regions that its node has left. Nothing would expire such a set,
// and its name would be unavailable to the host that remains in the region.
func (p *Publisher) removeLeftovers(ctx context.Context, mesh *api.Mesh, sets []api.EndpointSet) {
	region := source.OwnNode(mesh).Node.Region
	for _, set := range sets {
		isOwnElsewhere := set.Source == p.source && set.Region != region
		isOfANode := set.Node != "" || len(set.Addresses) == 0 // an expired set names no node
		if !isOwnElsewhere || !isOfANode || hasLiveNode(mesh, &set) {
			continue
		}
		if _, err := p.client.RemoveEndpointSetIn(ctx, set.Name, set.Region); err != nil {
			p.log.Warn().
				Err(err).
				Str("set", set.Name).
				Str("region", set.Region).
				Msg("could not remove an endpoint set from the node's previous region")
		}
	}
}

// hasLiveNode reports whether the node that received a set is alive, and still in the set's region.
func hasLiveNode(mesh *api.Mesh, set *api.EndpointSet) bool {
	return slices.ContainsFunc(mesh.Members, func(m api.MeshNode) bool {
		return m.Status == api.MemberAlive && m.Node.Name == set.Node && m.Node.Region == set.Region
	})
}
