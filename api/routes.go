package api

import (
	"fmt"
	"reflect"
	"strconv"
	"time"
)

// Changeset is one change of the route table in its history.
type Changeset struct {
	ID       string    `json:"id"`                // The version and the node, as VERSION@NODE.
	Version  uint64    `json:"version"`           // The version that the change created.
	Node     string    `json:"node"`              // The node at which the change was made.
	At       time.Time `json:"at,omitzero"`       // When the change was made.
	By       string    `json:"by,omitempty"`      // Who or what made the change, such as the name of an admin token.
	Message  string    `json:"message,omitempty"` // The reason that the user gave. For a rollback without a reason, it names the restored version.
	Team     string    `json:"team,omitempty"`    // The team for which the change was made.
	Conflict bool      `json:"conflict"`          // Whether a concurrent edit overwrote a part of the change.
	Changes  []Change  `json:"changes"`           // The changed objects. The first 1,000 have a diff.
}

// Values of Change.Op.
const (
	OpCreate = "create"
	OpUpdate = "update"
	OpDelete = "delete"
)

// Change is the change of one object.
type Change struct {
	Op   string `json:"op"`             // One of `create`, `update` and `delete`.
	Kind string `json:"kind"`           // The kind of object, such as `route`, `upstream`, `limit` or `tenant`.
	Name string `json:"name"`           // The name of the object.
	Diff string `json:"diff,omitempty"` // A unified diff of the object as YAML.

	Before string `json:"before,omitempty"` // The object as JSON, as it was before the update. The field appears only in the history, and only if the change has a diff.
}

// ApplyOptions are the query parameters of POST /v1/routes and POST /v1/routes/rollback.
type ApplyOptions struct {
	IfMatch string        // apply only if the table has this ETag or version; empty = any
	Prune   bool          // delete objects that are not in the file
	DryRun  bool          // only return the changes
	Strict  bool          // change nothing if a node names a problem, even one that is only a warning: see RoutesCheck
	Force   bool          // change it even if a node could not serve it
	Message string        // reason, for the history
	Wait    string        // wait until these nodes serve the change: all, region or a number; empty = do not wait
	Timeout time.Duration // for Wait; 0 = 30 s
	By      string        // name of the caller, set by the admin server

	// Source is the program that makes the change, for Apply. The file then has all that is the program's:
	// what it wrote before and leaves out is deleted, and nothing else. Other edits leave these objects
	// alone, unless they write them by name. Empty = the change is one of people.
	Source string

	// CheckGuards refuses a change with Source that leaves a guard open, as every other change is refused. Without it,
	// such a change only gets warnings, because a controller cannot correct its routes.
	CheckGuards bool

	// Partial means that the file has only the new and changed objects of Source, so only the objects in Delete are
	// deleted.
	Partial bool

	// Delete lists the objects of Source that a Partial change deletes, separated by commas, as in
	// "route/cart,upstream/cart". Objects that do not exist are ignored.
	Delete string

	// Team is set by the admin server if the caller acts for a team. The change then reaches only that team's objects.
	// Clients use Client.WithTeam.
	Team string

	// ReadOnly is set by the admin server if the caller's role only reads. The file then cannot use hidden values.
	ReadOnly bool

	// Restricted is set by the admin server if the caller has the role source. The caller then sees no
	// values that may be secret, cannot use hidden values, and cannot write objects that affect the routes of others.
	Restricted bool

	// DeleteRoute is set by the admin server for Client.DeleteRoute. It is the name of a route that the change deletes.
	DeleteRoute string

	Now bool // for Apply: all clients get the change at once, even if the table has trial

	// Trial has a share of the clients try the change. It is for Apply only; nil = as the table says.
	Trial *TrialOptions
}

// Applied is the result of a change.
type Applied struct {
	Version uint64   `json:"version"`        // The new version of the route table. For a dry run, it is the current version.
	ID      string   `json:"id"`             // The new version as VERSION@NODE. It is empty if nothing changed.
	Digest  string   `json:"digest"`         // The digest (checksum) of the route table.
	DryRun  bool     `json:"dry_run"`        // Whether this was a dry run, which changes nothing.
	Changes []Change `json:"changes"`        // The changed objects. Only the first 1,000 have a diff, except in a dry run.
	Wait    *Wait    `json:"wait,omitempty"` // How many nodes serve the change, if the request asked to wait.

	Trial *Trial `json:"trial,omitempty"` // The trial that the call has started. If a trial has started, the route table has no new version yet.

	Warnings []Mistake `json:"warnings,omitempty"` // Up to 1,000 warnings about the changed objects. They do not prevent the change.
}

// ExplainRequest describes the request to match.
type ExplainRequest struct {
	Method  string   `json:"method"`
	URL     string   `json:"url"`
	Headers []string `json:"headers,omitempty"` // each as "name: value"
	Client  string   `json:"client,omitempty"`  // address of the client, for routes with client_ip and for the choice of the table during a trial
	Tenant  string   `json:"tenant,omitempty"`  // the name of the request's tenant
	Model   string   `json:"model,omitempty"`   // the language model that the request names, for a route with by_model
}

// Explanation names the route that matches a request, and why.
type Explanation struct {
	Node     string        `json:"node"`               // The name of the node.
	Version  uint64        `json:"version"`            // The version of the node's route table.
	Digest   string        `json:"digest"`             // The digest (checksum) of the node's route table.
	Route    string        `json:"route"`              // The route that matches. It is empty if no route matches.
	Upstream string        `json:"upstream,omitempty"` // The upstream of the route that matches.
	Why      string        `json:"why"`                // The conditions that the request meets.
	Near     []NearbyRoute `json:"near"`               // The routes that almost match, the closest first.

	// Trial is the running trial. It is absent if this node does not have the trial's route table.
	Trial *ExplainedTrial `json:"trial,omitempty"`

	// Tenant is present if the question names a tenant. The field `upstream` then has only that tenant's upstreams.
	Tenant *ExplainedTenant `json:"tenant,omitempty"`
}

// ExplainedTenant says what a route does with the requests of one tenant.
type ExplainedTenant struct {
	Name    string   `json:"name"`              // The name of the tenant.
	Unknown bool     `json:"unknown,omitempty"` // True if the node has no tenant with this name.
	Plan    string   `json:"plan,omitempty"`    // The tenant's plan.
	Cell    string   `json:"cell,omitempty"`    // The tenant's cell.
	Regions []string `json:"regions,omitempty"` // The only regions whose endpoints get the requests. If it is absent, all regions do.
	Status  int      `json:"status,omitempty"`  // The status with which the route rejects the tenant, 403 or 503. It is absent if the route serves the tenant.
	Why     string   `json:"why,omitempty"`     // The reason for `status`.
}

// ExplainedTrial says which route table a request gets while a trial is running.
type ExplainedTrial struct {
	ID        string  `json:"id"`                // The trial's ID, as NUMBER@NODE.
	Share     float64 `json:"share"`             // The share of the clients that get the new route table, from 0 to 1.
	Key       string  `json:"key"`               // How clients are identified: `client_ip`, `tenant`, `header:NAME` or `request`.
	Candidate bool    `json:"candidate"`         // Whether the request gets the new route table.
	Unknown   bool    `json:"unknown,omitempty"` // True if the query lacks the information that identifies a client, such as its address. The explanation then uses the old route table.
}

// MeshExplanation shows for each node which route matches a request.
type MeshExplanation struct {
	Agree      bool          `json:"agree"`      // Whether all nodes have the same route table and the same explanation.
	Answers    []Explanation `json:"answers"`    // The explanations, ordered by node.
	Unanswered []Unanswered  `json:"unanswered"` // The nodes that did not respond.
}

// Unanswered is a node that did not respond to a request to all nodes.
type Unanswered struct {
	Node   string `json:"node"`   // The name of the node.
	Reason string `json:"reason"` // The error, such as a timeout.

	Code string `json:"code,omitempty"` // The reason for programs: `timeout` or `certificate_expired`. It is absent for other errors.
}

// Values of Unanswered.Code.
const (
	UnansweredTimeout = "timeout" // The node did not respond in time.

	// UnansweredCertificateExpired means that a mesh certificate is outside its dates, by the clock of the other node.
	UnansweredCertificateExpired = "certificate_expired"
)

// SameAs reports whether both results are equal, apart from the node.
func (e Explanation) SameAs(o Explanation) bool {
	e.Node = o.Node
	return reflect.DeepEqual(e, o)
}

// NearbyRoute is a route that almost matches a request.
type NearbyRoute struct {
	Route string `json:"route"` // The name of the route.
	Why   string `json:"why"`   // the condition that failed
}

// etagDigits is the part of the digest in an ETag. It is enough to distinguish the tables
// of two partitions.
const etagDigits = 12

// ETag returns the entity tag of a table, "VERSION-DIGEST12" with the quotes.
func ETag(version uint64, digest string) string {
	return fmt.Sprintf("%q", strconv.FormatUint(version, 10)+"-"+digest[:min(len(digest), etagDigits)])
}
