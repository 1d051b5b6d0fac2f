package admincalls

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
)

// Audit says which requests of a call the audit log records, and which objects a record names. Every call that is not
// a GET must have one.
//
// A record must never have text that a caller has merely sent, because that may be a secret in the wrong place. So the
// names come from the result of a call that has succeeded, or are checked against the objects that exist.
type Audit struct {
	// When selects the requests that get a record. If nil, all requests get one. Dry runs never do. It is also called
	// for requests that are rejected, and may use only the caller and the query.
	When func(r *Request) bool

	// OnlyFailures leaves out the requests that succeed.
	OnlyFailures bool

	// Objects returns the objects of a request that has succeeded, as Object names them. It may be nil.
	Objects func(r *Request, result any) []string

	// Existing returns the objects of a request that has failed. It may be nil.
	Existing func(r *Request) []string
}

// ObjectKinds returns the kinds of objects that records name, and that a list can select.
func ObjectKinds() []string {
	return []string{
		"access", "ban", "certificate", "endpoint", "endpoint-set", "file", "gossip-key", "host", "limit", "listener",
		"month", "node", "region", "route", "secret", "setting", "team", "tenant", "token", "upstream",
	}
}

// Object returns the name of an object in the audit log, such as tenant/acme. kind is one of ObjectKinds.
func Object(kind, name string) string { return kind + "/" + name }

// generatedSecret matches the API keys and the admin tokens that nodes generate.
var generatedSecret = regexp.MustCompile(`^(mgw_[A-Z2-7]{26}|mgwa_[0-9a-f]{64})$`)

// CheckNewName rejects a key or token that a caller has pasted as the name of a new object, because names are in the
// logs and in every backup.
func CheckNewName(name string) error {
	if generatedSecret.MatchString(name) {
		return errors.New("expected a name, but this is an API key or an admin token")
	}
	return nil
}

// NamesAll returns the Audit of a call whose result has its objects. Result is the type that the handler returns.
func NamesAll[Result any](objects func(Result) []string) *Audit {
	return &Audit{Objects: func(_ *Request, result any) []string { return objects(result.(Result)) }}
}

// Names returns the Audit of a call whose result has the name of its one object.
func Names[Result any](kind string, name func(Result) string) *Audit {
	return NamesAll(func(result Result) []string { return []string{Object(kind, name(result))} })
}

// NamesPath returns the Audit of a call whose object is the wildcard {name} of its path.
func NamesPath(kind string, exists func(name string) bool) *Audit {
	named := func(r *Request) []string { return []string{Object(kind, r.PathValue("name"))} }
	return &Audit{
		Objects: func(r *Request, _ any) []string { return named(r) },
		Existing: func(r *Request) []string {
			if !exists(r.PathValue("name")) {
				return nil
			}
			return named(r)
		},
	}
}

// NamesNothing returns the Audit of a call that concerns no particular object.
func NamesNothing() *Audit { return &Audit{} }

// ChangesNothing returns the Audit of a call that only reads, although it is not a GET.
func ChangesNothing() *Audit { return &Audit{When: func(*Request) bool { return false }} }

// IsAudited reports whether a request of this call belongs in the audit log, given the status of its response.
func (c Call) IsAudited(r *Request, status int) bool {
	switch {
	case r.DryRun, status == http.StatusNotModified:
		return false
	case c.Audit == nil:
		return r.Method != http.MethodGet && r.Method != http.MethodHead
	case c.Audit.OnlyFailures && status < http.StatusBadRequest:
		return false
	}
	return c.Audit.When == nil || c.Audit.When(r)
}

// ObjectsOf returns the objects that the record of a request names. result is nil if the request has failed.
func (c Call) ObjectsOf(r *Request, result any) []string {
	switch {
	case c.Audit != nil && c.Audit.Objects != nil && result != nil:
		return slices.Concat(r.Objects, c.Audit.Objects(r, result))
	case c.Audit != nil && c.Audit.Existing != nil && result == nil:
		return slices.Concat(r.Objects, c.Audit.Existing(r))
	}
	return r.Objects
}
