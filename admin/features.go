package admin

import (
	"net/http"
	"strings"
)

// Features is implemented by a Node whose features have endpoints in the admin API.
type Features interface {
	// FeatureAPI returns the handlers by method and path, such as "POST /v1/features/cache/purge".
	FeatureAPI() map[string]FeatureHandler
}

// FeatureHandler returns the JSON response to a request. caller is NAME@ADDRESS of the authenticated caller,
// and decode reads the request's JSON into a value. Errors are *api.Problem.
type FeatureHandler = func(r *http.Request, caller string, decode func(into any) error) (any, error)

func addFeatures(node Features, m *router) {
	for pattern, serve := range node.FeatureAPI() {
		h := handler(func(w http.ResponseWriter, r *http.Request) (any, error) {
			return serve(r, caller(r), func(into any) error {
				doc, err := body(w, r)
				if err != nil {
					return err
				}
				return decodeStrict(doc, into)
			})
		})
		if !strings.HasPrefix(pattern, "GET ") {
			h = requireContentType(h)
		}
		m.Handle(pattern, h)
	}
}
