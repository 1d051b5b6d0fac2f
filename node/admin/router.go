package admin

import (
	"bytes"
	"net/http"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
)

// router finds the call for a request in the table.
type router struct {
	mux   *http.ServeMux
	calls []admincalls.Call
	audit auditor
}

func newRouter(calls []admincalls.Call, node Node, isDeclared func(team string) bool, log zerolog.Logger) *router {
	m := &router{mux: http.NewServeMux(), calls: calls, audit: auditor{log: log}}
	unknown := admincalls.Call{Pattern: unknownCall, Handle: raw(notFound(m.mux))}
	m.mux.Handle("/", &callHandler{call: unknown, audit: &m.audit})
	for _, call := range calls {
		h := &callHandler{call: call, node: node, isDeclared: isDeclared, audit: &m.audit, turns: newTurns()}
		m.mux.Handle(call.Pattern, h)
	}
	return m
}

// authorize rejects requests that the role of the caller does not allow.
func (m *router) authorize(who Token, r *http.Request) *api.Problem {
	call, ok := m.find(r.Method, r)
	if !ok {
		call.Roles = m.rolesWithoutCall(r)
	}
	// A program that builds its own Tokens can give them any role. An unknown role can read.
	isOtherReader := !(admincalls.AllRoles | admincalls.Teams).Has(who.Role) && call.Roles.Has(RoleRead)
	if call.Roles.Has(who.Role) || isOtherReader {
		return nil
	}
	format := "token %s has the role %s: this change needs the role write"
	switch {
	case who.Role == RolePurge:
		format = "token %s has the role %s, which may only purge caches"
	case who.Role == RoleTenants:
		format = "token %s has the role %s, which may only manage stored tenants"
	case admincalls.Teams.Has(who.Role) && call.Roles&admincalls.Teams == 0:
		format = "token %s has the role %s, and teams may not make this call"
	case admincalls.Teams.Has(who.Role):
		format = "token %s has the role %s, which only reads"
	case call.Denial != "":
		return api.NewProblem(http.StatusForbidden, "%s", call.Denial)
	}
	return api.NewProblem(http.StatusForbidden, format, who.Name, who.Role)
}

// find returns the call with this method and the path of r. A path that the mux redirects has no call.
func (m *router) find(method string, r *http.Request) (admincalls.Call, bool) {
	h, _ := m.mux.Handler(&http.Request{Method: method, URL: r.URL, Host: r.Host})
	if found, ok := h.(*callHandler); ok && found.call.Pattern != unknownCall {
		return found.call, true
	}
	return admincalls.Call{}, false
}

// rolesWithoutCall returns the roles that may learn that r is no call, from a redirect or the status 404 or 405. This is
// how a newer client finds out that the node is too old.
func (m *router) rolesWithoutCall(r *http.Request) admincalls.Roles {
	roles := admincalls.Write
	if isRead(r) {
		roles = admincalls.Readers
	}
	get, _ := m.find(http.MethodGet, r)
	post, _ := m.find(http.MethodPost, r)
	roles |= post.Roles & admincalls.Source
	isAboutTenants := (get.Roles | post.Roles).Has(RoleTenants) && get.Roles != admincalls.AllRoles
	if isAboutTenants || strings.HasPrefix(r.URL.EscapedPath(), "/v1/tenants/") {
		roles |= admincalls.Tenants
	}
	return roles
}

// callHandler serves one call.
type callHandler struct {
	call  admincalls.Call
	node  Node // nil for unknownCall
	audit *auditor
	turns *turns // used if the call is large

	isDeclared func(team string) bool // nil for unknownCall
}

// ServeHTTP implements http.Handler.
func (h *callHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query, queryErr := h.call.ParseQuery(r.URL.RawQuery)
	asked := &request{Request: r, Writer: w, Caller: callerOf(r), Query: query, DryRun: query.Bool("dry_run")}
	err := h.admit(asked, queryErr)
	endTurn := func() {}
	if err == nil && h.call.Large {
		if err = h.turns.take(r.Context()); err == nil {
			endTurn = sync.OnceFunc(h.turns.end)
		}
	}
	defer endTurn()
	var result any
	if err == nil {
		result, err = h.call.Handle(asked)
	}
	if err != nil {
		result = nil
	}
	if h.call.Audit != nil || !isRead(r) {
		w = &announcingWriter{w, func(status int) { h.audit.record(h.call, asked, result, status) }}
	}
	respond(w, r, result, err, endTurn)
}

// respond sends a result or an error. It calls endTurn as early as possible, so that a slow client delays no other.
func respond(w http.ResponseWriter, r *http.Request, result any, err error, endTurn func()) {
	if err != nil {
		endTurn()
		writeError(w, err)
		return
	}
	switch result := result.(type) {
	case admincalls.Releaser:
		defer result.Release()
		result.ServeHTTP(w, r)
	case http.Handler:
		endTurn()
		result.ServeHTTP(w, r)
	default:
		body := encodeBody(result)
		endTurn()
		writeEncoded(w, http.StatusOK, "application/json", body)
	}
}

// admit prepares a request for its handler, or refuses it. queryErr is the error of its query, which other errors
// precede.
func (h *callHandler) admit(asked *request, queryErr error) error {
	r := asked.Request
	if p := refusalOf(r); p != nil {
		return p
	}
	if h.call.Pattern == unknownCall {
		return nil
	}
	if err := h.node.AwaitDataState(r.Context(), neededState(h.call, r)); err != nil {
		return err
	}
	if err := h.admitTeam(asked); err != nil {
		return err
	}
	if err := checkContentType(r); err != nil {
		return err
	}
	if queryErr != nil {
		return queryErr
	}
	asked.Decode = func(into any) error {
		doc, err := body(asked)
		isOmitted := h.call.OptionalBody && len(doc) == 0
		if err != nil || isOmitted {
			return err
		}
		return decodeStrict(doc, into)
	}
	asked.DecodeOptional = func(into any) error {
		doc, err := body(asked)
		if err != nil || len(bytes.TrimSpace(doc)) == 0 {
			return err
		}
		return decodeStrict(doc, into)
	}
	return nil
}
