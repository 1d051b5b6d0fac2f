package admin

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// writeError sends a Problem as it is, and any other error with status 500.
func writeError(w http.ResponseWriter, err error) {
	p, ok := errors.AsType[*api.Problem](err)
	if !ok {
		p = api.NewProblem(http.StatusInternalServerError, "%v", err)
	}
	if p.Status == http.StatusServiceUnavailable && w.Header().Get("Retry-After") == "" {
		w.Header().Set("Retry-After", "1")
	}
	writeBody(w, p.Status, api.ProblemType, p)
}

func writeBody(w http.ResponseWriter, status int, media string, v any) {
	writeEncoded(w, status, media, encodeBody(v))
}

func encodeBody(v any) []byte {
	body, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic(err) // cannot happen with the types of package api
	}
	return append(body, '\n')
}

func writeEncoded(w http.ResponseWriter, status int, media string, body []byte) {
	w.Header().Set("Content-Type", media)
	w.WriteHeader(status)
	_, _ = w.Write(body) // an error means that the client has disconnected
}

// notFound responds to requests that match no other pattern: with 405 if the path exists
// for another method, else with 404. The mux would do this itself if it had no catch-all
// pattern.
func notFound(m *http.ServeMux) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var allow []string
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost} {
			probe := &http.Request{Method: method, URL: r.URL, Host: r.Host}
			if _, pattern := m.Handler(probe); pattern != "/" {
				allow = append(allow, method)
			}
		}
		if len(allow) == 0 {
			writeError(w, api.NewProblem(http.StatusNotFound, "no such resource: %s", r.URL.Path))
			return
		}
		allowed := strings.Join(allow, ", ")
		w.Header().Set("Allow", allowed)
		writeError(w, api.NewProblem(http.StatusMethodNotAllowed, "%s supports only %s", r.URL.Path, allowed))
	}
}

// policy allows the status page to load its own files and to call this node, and nothing
// else. Text can never become markup or code.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// harden sets the security headers of all responses, and limits the time for reading a
// request body.
func harden(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		if r.ContentLength != 0 { // without a body the deadline would abort the request itself
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout))
		}
		next.ServeHTTP(w, r)
	})
}
