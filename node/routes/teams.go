package routes

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/crdt"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

// Team is what one team may read of the route table. Its methods are like those of Routes.
type Team struct {
	routes *Routes
	name   string
}

// OfTeam returns a team's part of the table. The team need not be declared.
func (r *Routes) OfTeam(name string) Team { return Team{routes: r, name: name} }

// IsDeclared reports whether the table declares the team.
func (t Team) IsDeclared() bool { return t.routes.store.Team(t.name) != nil }

// Declarations returns the team's declaration as a route file, or all declarations if the name is empty. It hides
// secret values, because they are the operators'.
func (t Team) Declarations(asJSON bool) ([]byte, error) {
	if t.name != "" && !t.IsDeclared() {
		return nil, api.NewProblem(http.StatusNotFound, "the route table does not declare team %s", t.name)
	}
	return export(t.routes.store.Declarations(t.name), asJSON, t.routes.hide)
}

// Document returns the team's objects as a route file.
func (t Team) Document(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error) {
	return t.document(version, asJSON, nil)
}

// DocumentForReaders is like Document, but hides secret values.
func (t Team) DocumentForReaders(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error) {
	return t.document(version, asJSON, t.routes.hide)
}

func (t Team) document(
	version string, asJSON bool, edit func(routetable.Object),
) (doc []byte, of api.RoutesVersion, err error) {
	newest, digest := t.routes.store.Newest()
	of = api.RoutesVersion{Version: newest.Version, Digest: digest}
	var stamp crdt.Stamp
	if version != "" {
		if stamp, err = stampOf(version); err != nil {
			return nil, of, err
		}
		of = api.RoutesVersion{Version: stamp.Version} // the history may lack the other objects of that version
	}
	spec, err := t.routes.store.TeamSpec(t.name, stamp)
	if err != nil {
		return nil, of, apiError(err)
	}
	doc, err = export(spec, asJSON, edit)
	return doc, of, err
}

// History returns the changes of the team's objects and declaration, the newest first.
func (t Team) History() []api.Changeset {
	return t.routes.apiHistory(t.routes.store.TeamHistory(t.name))
}

// ListRoutes returns the team's routes, ordered by name.
func (t Team) ListRoutes() []api.RouteSummary { return t.routes.listRoutes(t.name) }

// specOf returns a copy of a team's objects, or of all objects if team is empty.
func (r *Routes) specOf(team string) *routetable.Spec {
	if team == "" {
		return r.store.Spec()
	}
	spec, _ := r.store.TeamSpec(team, crdt.Stamp{}) // only earlier versions can be missing
	return spec
}

// addDeclarations adds to spec the stored declarations that its objects need to be compiled.
func (r *Routes) addDeclarations(spec *routetable.Spec) {
	isAdded := map[string]bool{"": true}
	for i := range spec.Teams {
		isAdded[spec.Teams[i].Name] = true
	}
	objects := spec.Objects()
	for o := range objects.All {
		if team := routetable.TeamOf(o); !isAdded[team] {
			isAdded[team] = true
			spec.Teams = append(spec.Teams, r.store.Declarations(team).Teams...)
		}
	}
}

// IsInAreas reports whether a request to explain is in one of a team's areas.
func IsInAreas(table *routetable.Table, team string, q api.ExplainRequest) bool {
	request, err := requestOf(q)
	return err == nil && table.TeamAt(request) == team
}

// checkNewTeams returns an error if p declares a team that the mesh cannot have now.
func (r *Routes) checkNewTeams(p *replica.PreparedEdit) error {
	var errs routetable.Problems
	for _, name := range p.NewTeams() {
		if older := r.mesh.OlderNodes(); len(older) > 0 {
			const format = "nothing was changed, because team %s needs meshgw 0.11.0 on all nodes: upgrade or remove %s"
			return api.NewProblem(http.StatusConflict, format, name, prose.List(older, maxOlderNodes))
		}
		why := r.mesh.TeamNameConflict(name)
		if why == "" {
			continue
		}
		problem := routetable.Problem{Object: routetable.KindTeam + "/" + name, Message: "team " + name + ": " + why}
		if spec := p.Spec(); spec != nil {
			at := slices.IndexFunc(spec.Teams, func(t routetable.Team) bool { return t.Name == name })
			problem.Path = fmt.Sprintf("teams[%d].name", at)
		}
		errs = append(errs, problem)
	}
	return errs.Err()
}

// lostRequests warns of each route that loses requests because p changes the declarations of teams.
func lostRequests(p *replica.PreparedEdit) routetable.Problems {
	if !p.ChangesTeams() {
		return nil
	}
	return routetable.LostRequests(p.BaseTable(), p.ProposedTable())
}
