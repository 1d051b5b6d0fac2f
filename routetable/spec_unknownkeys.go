package routetable

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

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
