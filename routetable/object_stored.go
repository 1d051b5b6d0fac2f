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
)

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
	keys := []string{"name", "hosts", "match", "listeners", "encoded_slashes", "created", "precedence", "team"}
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

// BareTeam returns a declaration that stands in for one that this release cannot serve, of which data is the JSON. It
// has only the hosts and paths of the areas, whose requests would otherwise fall to a wider route. The areas lack their
// guards, so the caller must replace each route of the team with a RefusingRoute.
func BareTeam(data []byte) (*Team, error) {
	var known struct {
		Name  string `json:"name"`
		Areas []struct {
			Hosts        []string `json:"hosts"`
			PathPrefixes []string `json:"path_prefixes"`
		} `json:"areas"`
	}
	if err := json.Unmarshal(data, &known); err != nil {
		return nil, err
	}
	t := &Team{Name: known.Name}
	for _, area := range known.Areas {
		t.Areas = append(t.Areas, Area{Hosts: area.Hosts, PathPrefixes: area.PathPrefixes})
	}
	if problems := ValidateObject(t).Errors(); len(problems) > 0 {
		return nil, problems
	}
	return t, nil
}
