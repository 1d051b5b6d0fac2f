package guard

import (
	"slices"
	"strings"
	"unique"

	"github.com/meshgw/meshgw/routetable/match"
)

// Route is what this package needs to know about a route. Set the exported fields, and then call Prepare.
type Route[R any] struct {
	*match.Route[R]
	Comparer[R]

	Of    *R
	Name  string
	Owner string // the program that owns the route, if any
	Index int    // unique in the table, and below the limit that Table.Update gets

	// Guards is equal for routes with equal guards, and zero for a route without guards.
	Guards unique.Handle[string]

	Listeners  []string // empty for a route that serves all listeners
	Limits     []string
	ExemptFrom []string
	Dir        string // the directory from which the route serves files, if any

	Forwards       bool // the route has an upstream
	RewritesPath   bool
	KeepsSlashes   bool // the route has encoded_slashes: keep
	Redirects      bool
	RefusesAll     bool // the route responds to every request with an error
	NamesSemicolon bool // a path or pattern of the route asks for a semicolon

	// folded has the conditions for paths in lower case. It equals Route if they are the same.
	folded *match.Route[R]
	// restrictions is like Guards, but includes the limits.
	restrictions unique.Handle[string]
	// ends is nil unless the route is restricted.
	ends *pathEnds
}

// A Comparer compares its route with another route.
type Comparer[R any] interface {
	// MissingGuard names a guard of other that may reject a request which this route admits, or returns "".
	MissingGuard(other *R) string
	// SharesUpstream reports whether both routes lead to the same service.
	SharesUpstream(other *R) bool
}

// Prepare derives what the lookups need. The route must not change afterwards, apart from its Index.
func (r *Route[R]) Prepare() {
	r.folded = r.Folded()
	if r.Dir != "" {
		r.Dir = strings.TrimSuffix(r.Dir, "/") + "/"
	}
	r.restrictions = r.Guards
	if len(r.Limits) > 0 {
		text := strings.Join(slices.Sorted(slices.Values(r.Limits)), " ")
		if r.HasGuards() {
			text += r.Guards.Value()
		}
		r.restrictions = unique.Make(text)
	}
	if r.IsRestricted() {
		r.ends = endsOf(r.folded)
	}
}

// HasGuards reports whether r is protected.
func (r *Route[R]) HasGuards() bool { return r.Guards != unique.Handle[string]{} }

// IsRestricted reports whether r has a guard or a limit.
func (r *Route[R]) IsRestricted() bool { return r.restrictions != unique.Handle[string]{} }

// ServesContent reports whether r can give a client something that a guard should have withheld.
func (r *Route[R]) ServesContent() bool { return !r.Redirects && !r.RefusesAll }

// LacksGuardOf reports whether r lacks a guard of other. With guards in defaults, nearly all routes have equal guards,
// which settles the comparison.
func (r *Route[R]) LacksGuardOf(other *Route[R]) bool {
	return other.HasGuards() && r.Guards != other.Guards && r.MissingGuard(other.Of) != ""
}

// bypasses reports whether other keeps requests from the content of r, with a guard or a limit that r lacks.
func (r *Route[R]) bypasses(other *Route[R]) bool {
	return r.skipsLimitOf(other) || (other.HasGuards() && (other.RefusesAll || r.sharesContent(other)) &&
		r.LacksGuardOf(other))
}

// needsExemptionFrom reports whether r lacks a guard of other, and does not name that route.
func (r *Route[R]) needsExemptionFrom(other *Route[R]) bool {
	return r.LacksGuardOf(other) && !slices.Contains(r.ExemptFrom, other.Name)
}

// skipsLimitOf reports whether r leads to the content of other without one of the limits of other.
func (r *Route[R]) skipsLimitOf(other *Route[R]) bool {
	isSkipped := func(name string) bool { return !slices.Contains(r.Limits, name) }
	return slices.ContainsFunc(other.Limits, isSkipped) && r.sharesContent(other)
}

// sharesContent reports whether r and other lead to the same service, or to directories of which one has the other.
func (r *Route[R]) sharesContent(other *Route[R]) bool {
	return r.hasDirOf(other) || other.hasDirOf(r) || r.SharesUpstream(other.Of)
}

func (r *Route[R]) hasDirOf(other *Route[R]) bool {
	return r.Dir != "" && strings.HasPrefix(other.Dir, r.Dir)
}

// forwardsPath reports whether r sends requests to an upstream with the path that the client has sent.
func (r *Route[R]) forwardsPath() bool { return r.Forwards && !r.RewritesPath }

func (r *Route[R]) servesHTTPS() bool {
	return len(r.Listeners) == 0 || slices.Contains(r.Listeners, "https")
}

func (r *Route[R]) isHTTPSOnly() bool {
	return slices.Contains(r.Listeners, "https") && !slices.Contains(r.Listeners, "http")
}

// hasCapitals reports whether a path or pattern of r requires a capital letter.
func (r *Route[R]) hasCapitals() bool { return r.folded != r.Route }
