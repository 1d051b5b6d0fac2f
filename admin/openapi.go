package admin

import (
	"io"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/internal/openapi"
)

// router is a ServeMux that remembers its patterns, so that they can be compared with the OpenAPI description.
type router struct {
	*http.ServeMux
	patterns []string
}

func (m *router) Handle(pattern string, h http.Handler) {
	m.patterns = append(m.patterns, pattern)
	m.ServeMux.Handle(pattern, h)
}

func (m *router) HandleFunc(pattern string, h http.HandlerFunc) { m.Handle(pattern, h) }

// Patterns returns what the server responds to, in the syntax of http.ServeMux, such as "GET /v1/status".
func (s *Server) Patterns() []string { return slices.Sorted(slices.Values(s.patterns)) }

// describeAPI sends the OpenAPI description of the admin API.
func describeAPI(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.WriteString(w, openapi.Document()) // an error means that the client has disconnected
}
