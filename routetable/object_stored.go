package routetable

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"iter"
	"maps"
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

// Digest returns the digest of objects, as Table.Digest does. objects yields each object
// with its StoredJSON, in the order of Kinds and then by name.
func Digest(objects iter.Seq2[ID, []byte]) string {
	h := sha256.New()
	var content []byte
	for id, data := range objects {
		content = AppendContent(content[:0], id.Kind, id.Name, data)
		h.Write(content)
	}
	return hex.EncodeToString(h.Sum(nil))
}

func storedForms(objects Objects) iter.Seq2[ID, []byte] {
	return func(yield func(ID, []byte) bool) {
		for o := range objects.All {
			objects.step()
			data, err := StoredJSON(o)
			if err != nil {
				panic("routetable: " + err.Error()) // plain data can always be encoded
			}
			if !yield(o.ID(), data) {
				return
			}
		}
	}
}

// AppendContent appends an object in the encoding that is hashed. Each part has its length
// before it, so that different objects have different encodings.
func AppendContent(b []byte, kind, name string, data []byte) []byte {
	b = append(binary.BigEndian.AppendUint64(b, uint64(len(kind))), kind...)
	b = append(binary.BigEndian.AppendUint64(b, uint64(len(name))), name...)
	return append(binary.BigEndian.AppendUint64(b, uint64(len(data))), data...)
}

// isConditionKey reports whether a key of a route decides which requests it is for.
func isConditionKey(key string) bool {
	keys := []string{"name", "hosts", "match", "listeners", "encoded_slashes", "created", "precedence"}
	return slices.Contains(keys, key)
}

// RefusingRoute returns a route that stands in for one that this release cannot serve, of which data is the
// JSON. It responds with 503 to the same requests: else they would fall to a wider route, which may be
// open. It fails if this release does not know their conditions, either.
func RefusingRoute(data []byte) (*Route, error) {
	var keys map[string]json.RawMessage
	if err := json.Unmarshal(data, &keys); err != nil {
		return nil, err
	}
	maps.DeleteFunc(keys, func(key string, _ json.RawMessage) bool { return !isConditionKey(key) })
	known, err := json.Marshal(keys)
	if err != nil {
		return nil, err
	}
	const body = "This node runs an older release, which cannot serve this route.\n"
	r := &Route{Respond: &Respond{Status: 503, Body: body}}
	decoder := json.NewDecoder(bytes.NewReader(known))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(r); err != nil {
		return nil, err
	}
	if problems := ValidateObject(r).Errors(); len(problems) > 0 {
		return nil, problems
	}
	return r, nil
}
