package admin

import (
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// A caller acts for a team because of its role, or because it adds ?team=NAME. Either way, the handlers find the team
// in Caller.Team, and only the calls with the roles admincalls.Teams are served.

// ownRoutes has the methods of Routes that a team gets in a form that reaches only its own objects.
type ownRoutes interface {
	routesView
	DocumentForReaders(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error)
	History() []api.Changeset
	ListRoutes() []api.RouteSummary
	Trials() api.Trials
	GrowTrial(share, by string) (api.Trial, error)
	PromoteTrial(by string) (api.Applied, error)
	StopTrial(by string) (api.Trial, error)
}

// TeamRoutes is the part of the route table that belongs to one team.
type TeamRoutes interface {
	ownRoutes
	// IsDeclared reports whether the route table declares the team.
	IsDeclared() bool
	// Declarations returns the team's declaration as a route file without secrets.
	Declarations(asJSON bool) ([]byte, error)
}

// WithTeams sets the function that returns a team's part of the route table. For the empty name, Declarations has to
// return all teams. It has to be called before Serve. Without it, the server refuses all teams.
func (s *Server) WithTeams(of func(name string) TeamRoutes) *Server {
	s.teams = of
	return s
}

func (s *Server) isDeclared(team string) bool { return s.teams != nil && s.teams(team).IsDeclared() }

// routesOf returns what the caller of r reaches of the route table.
func (s *Server) routesOf(r *request) ownRoutes {
	if r.Caller.Team != "" {
		return s.teams(r.Caller.Team)
	}
	return s.routes
}

// withTeamParam adds the parameter team to the calls that teams may make.
func withTeamParam(calls []admincalls.Call) []admincalls.Call {
	for i, call := range calls {
		if call.Roles&admincalls.Teams == 0 {
			continue
		}
		param := admincalls.TeamParam()
		if call.Since == "" {
			param = param.AddedIn("0.11.0")
		}
		calls[i].Params = append(slices.Clip(call.Params), param)
	}
	return calls
}

// admitTeam sets the team for which the caller acts, or refuses the request.
func (h *callHandler) admitTeam(r *request) error {
	own, _ := admincalls.TeamOfRole(r.Caller.Role)
	named := r.URL.Query()["team"] // Request.Query lacks it if the call is not for teams
	if own == "" && named == nil {
		return nil
	}
	team := own
	for _, name := range named {
		if err := admincalls.CheckTeamName(name); err != nil {
			return api.NewProblem(http.StatusBadRequest, "?team: %v", err)
		}
		if team != "" && name != team {
			return api.NewProblem(http.StatusForbidden, "the caller acts for team %s, and not for team %s", team, name)
		}
		team = name
	}
	switch {
	case h.call.Roles&admincalls.Teams == 0:
		return api.NewProblem(http.StatusForbidden, "teams may not make this call: leave out ?team or --team")
	case own == "" && r.Caller.Role != RoleWrite && r.Caller.Role != RoleRead:
		return api.NewProblem(http.StatusForbidden, "only the roles read and write may act for a team")
	}
	// A node without the mesh's routes does not know the teams.
	if err := h.node.AwaitDataState(r.Context(), datastate.Incomplete); err != nil {
		return err
	}
	// Operators can still act for a removed team, to prune its objects.
	if own != "" && !h.isDeclared(own) {
		return api.NewProblem(http.StatusForbidden, "the route table does not declare team %s: ask an operator", own)
	}
	r.Caller.Team = team
	return nil
}

func (s *Server) declarations(r *request) (any, error) {
	asJSON := wantsJSON(r.Header.Get("Accept"))
	doc, err := s.teams(r.Caller.Team).Declarations(asJSON)
	return sendRouteFile(doc, asJSON), err
}

// status returns the node's status. A team gets only its own upstreams and problems, and the versions of the nodes.
func (s *Server) status(r *request) api.Status {
	all := s.node.Status()
	if r.Caller.Team == "" {
		return all
	}
	own := api.Status{
		Node:       all.Node,
		Members:    []api.Member{},
		Isolated:   all.Isolated,
		Incomplete: all.Incomplete,
		Routes: api.RoutesStatus{
			Version:   all.Routes.Version,
			Digest:    all.Routes.Digest,
			AppliedAt: all.Routes.AppliedAt,
			Pending:   reached(r, all.Routes.Pending, func(p api.Pending) string { return p.Name }),
		},
		Drift:     all.Drift,
		Upstreams: reached(r, all.Upstreams, func(u api.Upstream) string { return u.Name }),
		Limits:    reached(r, all.Limits, func(l api.Limit) string { return l.Name }),
	}
	for _, m := range all.Members {
		m.Address = ""
		m.Load = api.Load{}
		own.Members = append(own.Members, m)
	}
	return own
}

// reached returns the elements whose names the caller reaches.
func reached[T any](r *request, all []T, nameOf func(T) string) []T {
	own := []T{}
	for _, element := range all {
		if r.Reaches(nameOf(element)) {
			own = append(own, element)
		}
	}
	return own
}

// ownExplanation removes what an explanation says about the routes that the caller does not reach.
func ownExplanation(r *request, e api.Explanation) api.Explanation {
	if r.Caller.Team == "" {
		return e
	}
	e.Near = reached(r, e.Near, func(n api.NearbyRoute) string { return n.Route })
	if r.Reaches(e.Route) {
		return e
	}
	e.Why = "no route of team " + r.Caller.Team + " gets the request"
	e.Route = ""
	e.Upstream = ""
	e.Tenant = nil
	return e
}
