// Package admincalls defines the rows of the table of admin calls, and parses their queries. A row is all that the
// router, the check of roles, the client's list of releases and the OpenAPI description know about a call.
//
// Each feature and each part of a node has the rows for its own data. Package admin adds its rows and serves them all.
package admincalls

import (
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Call is one operation of the admin API.
type Call struct {
	Pattern string // The method and the path, in the syntax of http.ServeMux.
	ID      string // The name in generated clients, which cannot change after a release.
	Since   string // The release that added the call, if that was later than 0.10.0.
	Roles   Roles
	Group   string // The section of the reference. A call without a group is not described.
	About   string // Its first sentence is the summary.
	Denial  string // Tells a role that may read why it may not make this GET call.

	// Needs is the lowest data state in which a node serves the call. The zero value is datastate.Complete.
	Needs datastate.State

	Params []Param
	Query  QueryRules

	Body         any    // A value of the request body's type, or nil.
	OptionalBody bool   // Request.Decode then accepts an empty body.
	Result       any    // A value of the response's type, a string for text, or a OneOf.
	Media        string // The type of the response, unless it is JSON.
	ETag         bool   // The response has the ETag of the route table.
	Statuses     Statuses

	// Audit says what the audit log records. A GET call needs it only if it reveals secrets or exports data.
	Audit *Audit

	// Large says that a request can need many megabytes, so the requests of this call run one at a time. A request has
	// its turn until the response is encoded, or until a result that is a Releaser is released.
	Large bool

	Handle Handler
}

// A Releaser is a result that holds memory or files while it writes the response. The router releases it afterwards.
type Releaser interface {
	http.Handler
	Release()
}

// Statuses explains the statuses other than 200 that are specific to a call.
type Statuses map[int]string

// DiskFull explains the status 507.
const DiskFull = "The change could not be written to disk, and nothing was changed."

// OneOf is a result that has the type of exactly one of these values.
type OneOf []any

// VersionRequest names a version of the route table.
type VersionRequest struct {
	Version string `json:"version"` // The version, as `VERSION` or `VERSION@NODE`.
}

// Group puts calls into a section of the reference.
func Group(name string, calls []Call) []Call {
	for i := range calls {
		calls[i].Group = name
	}
	return calls
}

// Roles is a set of the roles of admin tokens.
type Roles uint8

// The roles, and their usual sets.
const (
	Read Roles = 1 << iota
	Write
	Source
	Purge
	Tenants

	// Team and TeamRead are the roles of all teams. A row may have them only if its handler confines itself to
	// Caller.Team. No other set includes them.
	Team
	TeamRead

	Teams    = Team | TeamRead
	Readers  = Read | Write | Source
	AllRoles = Readers | Purge | Tenants
)

var rolesByName = map[string]Roles{
	api.RoleRead:    Read,
	api.RoleWrite:   Write,
	api.RoleSource:  Source,
	api.RolePurge:   Purge,
	api.RoleTenants: Tenants,
}

// Has reports whether the set has the role with this name.
func (r Roles) Has(role string) bool {
	_, ofTeam := TeamOfRole(role)
	return r&(rolesByName[role]|ofTeam) != 0
}

// Handler returns the response to a call, which is sent as JSON. A result that is an http.Handler writes the response
// itself. An error that is not an *api.Problem becomes the status 500.
type Handler func(r *Request) (any, error)

// Request is a request whose caller may make the call, and whose query is valid.
type Request struct {
	*http.Request
	Writer http.ResponseWriter // For the headers of the response.
	Caller api.Caller
	Query  Query
	Decode func(into any) error // Reads the JSON of the body, and rejects unknown fields.

	// DecodeOptional is like Decode, but treats a blank body as an empty object.
	DecodeOptional func(into any) error

	// DryRun keeps the request out of the audit log. It is the value of the parameter dry_run, if the call declares
	// that. A handler sets it if the body asks for a dry run.
	DryRun bool

	// Objects are named in the audit log, like those of Audit.Objects. A handler adds the objects that its result lacks.
	Objects []string
}

// Source returns the name of the caller's token if it has the role source, and otherwise "".
func (r *Request) Source() string {
	if r.Caller.Role != api.RoleSource {
		return ""
	}
	return r.Caller.Name[:strings.LastIndexByte(r.Caller.Name, '@')]
}

// Show returns a handler that responds with the result of get.
func Show[Result any](get func() Result) Handler {
	return func(*Request) (any, error) { return get(), nil }
}

// WithBody returns a handler that decodes the body for handle.
func WithBody[Ask, Result any](handle func(r *Request, ask Ask) (Result, error)) Handler {
	return func(r *Request) (any, error) {
		var ask Ask
		if err := r.Decode(&ask); err != nil {
			return nil, err
		}
		return handle(r, ask)
	}
}

// WithDecoder returns the handler for a function that decodes the body itself. caller is NAME@ADDRESS.
func WithDecoder(handle func(r *http.Request, caller string, decode func(into any) error) (any, error)) Handler {
	return func(r *Request) (any, error) { return handle(r.Request, r.Caller.Name, r.Decode) }
}

// Invoke makes the call without a server, and so without a check of roles.
func (c Call) Invoke(r *http.Request, caller string, decode func(into any) error) (any, error) {
	query, err := c.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, err
	}
	return c.Handle(
		&Request{Request: r, Caller: api.Caller{Name: caller}, Query: query, Decode: decode, DecodeOptional: decode},
	)
}
