package publish

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/source"
	"github.com/meshgw/meshgw/routetable"

	"github.com/meshgw/meshgw/cmd/meshgw-docker/internal/plan"
)

// compareEvery is how often the mesh is read again, to learn the labels of other hosts and to revert manual changes.
const compareEvery = 5 * time.Second

// routeWriter writes the route table and the secrets that it needs.
type routeWriter struct {
	*Publisher
	table   source.Table
	secrets source.Values

	compared    time.Time
	digest      string // the digest of the table from which the rivals were read
	peers       plan.Peers
	hasRefusals bool
	neighbour   string // another node in the region of this host's node
}

func newRouteWriter(p *Publisher) *routeWriter {
	return &routeWriter{
		Publisher: p,
		secrets:   source.Secrets(p.client),
		table: source.Table{
			Client:      p.client,
			Source:      p.source,
			Message:     "changed in Docker",
			StandIn:     plan.StandIn,
			CheckAlways: true,
			Describe:    func(m api.Mistake) string { return plan.Describe(m.Field, m.Detail) },
		},
	}
}

func (w *routeWriter) write(ctx context.Context, current *plan.Plan) ([]plan.Note, error) {
	if time.Since(w.compared) >= compareEvery {
		if err := w.compare(ctx); err != nil {
			return nil, fmt.Errorf("compare them with the mesh: %w", err)
		}
		w.compared = time.Now()
	}
	table, disagreements := current.Yield(w.peers)
	refused := map[string]string{}
	if err := w.secrets.Put(ctx, current.Secrets, refused); err != nil {
		return nil, err
	}
	closeWithoutSecret(table.Routes, refused)
	if err := w.table.Apply(ctx, table, refused); err != nil {
		return nil, err
	}
	w.hasRefusals = len(refused) > 0
	notes := slices.Concat(current.Notes, disagreements, refusals(current, refused))
	return notes, w.secrets.RemoveOthers(ctx, current.Secrets)
}

// closeWithoutSecret replaces the routes whose password file the mesh has refused. The secret keeps its previous content,
// so these routes would admit users that the labels no longer name.
func closeWithoutSecret(routes []routetable.Route, refused map[string]string) {
	isRefused := func(method routetable.Auth) bool {
		if method.Basic == nil {
			return false
		}
		name, isSecret := strings.CutPrefix(method.Basic.File, "secret:")
		return isSecret && refused["secret/"+name] != ""
	}
	for i := range routes {
		if slices.ContainsFunc(routes[i].Auth, isRefused) {
			routes[i] = plan.StandIn(&routes[i])
		}
	}
}

func (w *routeWriter) compare(ctx context.Context) error {
	mesh, err := w.client.Mesh(ctx)
	if err != nil {
		return err
	}
	w.checkRegion(&mesh)
	digest := source.OwnNode(&mesh).Routes.Digest
	w.table.Compare(digest)
	if w.hasRefusals { // a missing file or secret may exist by now
		w.table.Forget()
	}
	sets, err := w.client.EndpointSets(ctx)
	if err != nil {
		return err
	}
	w.removeLeftovers(ctx, &mesh, sets)
	w.readPeers(&mesh, sets)
	if digest != w.digest || w.peers.Rivals == nil {
		if err := w.checkToken(&mesh, sets); err != nil {
			return err
		}
		document, _, err := w.client.Document(ctx, "", true)
		if err != nil {
			return err
		}
		if w.peers.Rivals, err = plan.ReadRivals(document); err != nil {
			return err
		}
		w.digest = digest
	}
	secrets, err := w.client.Secrets(ctx)
	if err != nil {
		return err
	}
	w.secrets.Known = map[string]string{}
	for _, secret := range secrets {
		if secret.Source == w.source {
			w.secrets.Known[secret.Name] = secret.SHA256
		}
	}
	return nil
}

// readPeers finds the other hosts that are running, and their endpoint sets that have addresses.
func (w *routeWriter) readPeers(mesh *api.Mesh, sets []api.EndpointSet) {
	w.peers.Filled = map[string]bool{}
	w.peers.Running = nil
	for _, set := range sets {
		if set.Source == w.source || !hasLiveNode(mesh, &set) {
			continue
		}
		w.peers.Filled[set.Name] = w.peers.Filled[set.Name] || len(set.Addresses) > 0
		if !slices.Contains(w.peers.Running, set.Source) {
			w.peers.Running = append(w.peers.Running, set.Source)
		}
	}
}

// checkToken fails if another host uses a token with the same name. The two hosts would delete each other's routes.
func (w *routeWriter) checkToken(mesh *api.Mesh, sets []api.EndpointSet) error {
	for _, set := range sets {
		if set.Source == w.source && set.Node != mesh.Node && hasLiveNode(mesh, &set) {
			return fmt.Errorf(
				"the host of node %s also uses a token named %s: give each host's token its own name",
				set.Node,
				w.source,
			)
		}
	}
	return nil
}

// checkRegion reports another node in this host's region. Nodes forward requests only to other regions, so that node
// cannot serve this host's containers.
func (w *routeWriter) checkRegion(mesh *api.Mesh) {
	own := source.OwnNode(mesh).Node
	i := slices.IndexFunc(mesh.Members, func(m api.MeshNode) bool {
		return m.Status == api.MemberAlive && m.Node.Region == own.Region && m.Node.Name != own.Name
	})
	if i < 0 || mesh.Members[i].Node.Name == w.neighbour {
		return
	}
	w.neighbour = mesh.Members[i].Node.Name
	w.log.Error().Str("node", w.neighbour).Str("region", own.Region).
		Msg("another node is in this host's region, and cannot serve this host's containers: give each host its own region")
}
