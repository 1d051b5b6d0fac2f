package admin

import (
	"net/http"
	"strings"

	"github.com/meshgw/meshgw/internal/admincalls"
)

// Features is implemented by a Node whose features have endpoints in the admin API.
type Features interface {
	// FeatureAPI returns the handlers by method and path, such as "POST /v1/features/cache/purge".
	FeatureAPI() map[string]FeatureHandler
}

// FeatureHandler returns the JSON response to a request. caller is NAME@ADDRESS of the authenticated caller,
// and decode reads the request's JSON into a value. Errors are *api.Problem.
type FeatureHandler = func(r *http.Request, caller string, decode func(into any) error) (any, error)

// featureCalls returns the rows for the handlers of a node that has no rows of its own.
func featureCalls(node Features) (calls []admincalls.Call) {
	for pattern, serve := range node.FeatureAPI() {
		call := admincalls.Call{Pattern: pattern, Roles: admincalls.Write, Handle: admincalls.WithDecoder(serve)}
		if strings.HasPrefix(pattern, "GET ") {
			call.Roles = admincalls.Readers
		} else if pattern == "POST /v1/features/cache/purge" {
			call.Roles |= admincalls.Purge
		}
		calls = append(calls, call)
	}
	return calls
}
