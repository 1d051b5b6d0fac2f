package routetable

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/meshgw/meshgw/routetable/check"
)

// wrappedRoute is the stored form of a route with conditions that an earlier version does not know. That version would drop
// the route itself, and a wider route would get its requests. Here it finds an unknown key beside conditions that it
// knows, so it serves a RefusingRoute. A route with a placeholder that this version would misread is wrapped too.
type wrappedRoute struct {
	Name           string   `json:"name"`
	Hosts          []string `json:"hosts,omitempty"`
	Match          []Match  `json:"match,omitempty"`
	EncodedSlashes string   `json:"encoded_slashes,omitempty"`
	Listeners      []string `json:"listeners,omitempty"`
	Created        string   `json:"created,omitempty"`
	Precedence     *int     `json:"precedence,omitempty"`
	Route          *Route   `json:"wrapped_route"`
}

// beforeAllRoutes is a value of Route.Created that also wins against routes without that key.
const beforeAllRoutes = "0000-01-01T00:00:00Z"

// StoredJSON returns the form in which nodes store and replicate an object. For most objects it is their canonical JSON.
func StoredJSON(o Object) ([]byte, error) {
	r, isRoute := o.(*Route)
	if !isRoute {
		return json.Marshal(o)
	}
	hasRegex := slices.ContainsFunc(r.Match, Match.hasValueRegex)
	isNarrowed := slices.ContainsFunc(r.Match, func(m Match) bool { return len(m.Exclude) > 0 || m.ClientIP != nil })
	if !hasRegex &&
		!isNarrowed &&
		r.EncodedSlashes != sameRoute &&
		!r.hasClaimThatLooksLikeText() {
		return json.Marshal(r)
	}
	wrapped := wrappedRoute{
		Name:       r.Name,
		Hosts:      r.Hosts,
		Match:      r.Match,
		Listeners:  r.Listeners,
		Created:    r.Created,
		Precedence: r.Precedence,
		Route:      r,
	}
	if r.EncodedSlashes != sameRoute {
		wrapped.EncodedSlashes = r.EncodedSlashes
	}
	if hasRegex {
		wrapped.Match = withoutValueRegexes(r.Match)
		wrapped.Created = beforeAllRoutes
	}
	if isNarrowed {
		wrapped.Match = widened(wrapped.Match)
		wrapped.Created = beforeAllRoutes
	}
	return json.Marshal(wrapped)
}

// widened returns matches that also cover the paths and the clients that the given matches leave out.
func widened(matches []Match) []Match {
	wider := slices.Clone(matches)
	for i := range wider {
		wider[i].Exclude = nil
		wider[i].ClientIP = nil
	}
	return wider
}

// PlainJSON returns the canonical JSON of an object from its stored form. It returns nil for nil.
func PlainJSON(kind string, stored []byte) []byte {
	if kind != KindRoute || !bytes.Contains(stored, []byte(`"wrapped_route":`)) {
		return stored
	}
	var wrapped struct {
		Route json.RawMessage `json:"wrapped_route"`
	}
	if json.Unmarshal(stored, &wrapped) != nil || wrapped.Route == nil {
		return stored
	}
	return wrapped.Route
}

func (nv NameValue) isRegex() bool { return nv.ValueRegex != "" }

func (m Match) hasValueRegex() bool {
	return slices.ContainsFunc(slices.Concat(m.Headers, m.Query, m.Cookies), NameValue.isRegex)
}

// withoutValueRegexes returns matches that cover all requests of the given matches. A match that loses a condition also
// loses precedence. To make up for that, it gets a copy that lists methods, which count more than any number of headers.
func withoutValueRegexes(matches []Match) []Match {
	exact := func(list []NameValue) []NameValue { return slices.DeleteFunc(slices.Clone(list), NameValue.isRegex) }
	wider := slices.Clone(matches)
	for i, m := range matches {
		if !m.hasValueRegex() {
			continue
		}
		m.Headers = exact(m.Headers)
		m.Query = exact(m.Query)
		m.Cookies = exact(m.Cookies)
		wider[i] = m
		if len(m.Methods) == 0 && len(wider) < check.MaxList {
			m.Methods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
			wider = append(wider, m)
		}
	}
	return wider
}

// hasClaimThatLooksLikeText reports whether version 0.3.0 would take a claim's placeholder for literal text. That
// version rejects all other claims as unknown placeholders.
func (r *Route) hasClaimThatLooksLikeText() bool {
	for _, claim := range r.claimsInHeaders {
		if !check.IsToken(claim) {
			return true
		}
	}
	return false
}

// packageWelcome is the response of the route that the packages install. Packages up to 0.4.0 gave that route no
// precedence, so it hid the first routes of their users.
const packageWelcome = "meshgw is running. Its routes are in /etc/meshgw/routes.yaml.\n"

func precedenceOf(r *Route) int {
	isPackageWelcome := r.Name == "welcome" && r.Respond != nil && r.Respond.Body == packageWelcome
	if r.Precedence == nil && isPackageWelcome {
		return -maxPrecedence
	}
	return valueOr(r.Precedence, 0)
}
