package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func (s *Server) document(w http.ResponseWriter, r *http.Request) {
	asJSON := wantsJSON(r.Header.Get("Accept"))
	view, err := s.requestedView(r)
	if err != nil {
		writeError(w, err)
		return
	}
	doc, of, err := view.Document(r.URL.Query().Get("version"), asJSON)
	if err != nil {
		writeError(w, err)
		return
	}
	w.Header().Set("ETag", api.ETag(of.Version, of.Digest))
	sendRouteFile(w, r, doc, asJSON)
}

// RouteExporter is implemented by Routes that can export the route table together with the owners of its objects.
type RouteExporter interface {
	// Backup is like Document for the current table, but also lists the controllers that own objects.
	Backup(asJSON, hideSecrets bool) (doc []byte, err error)
}

func backup(routes RouteExporter) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		asJSON := wantsJSON(r.Header.Get("Accept"))
		doc, err := routes.Backup(asJSON, isRestricted(r))
		if err != nil {
			writeError(w, err)
			return
		}
		sendRouteFile(w, r, doc, asJSON)
	}
}

func sendRouteFile(w http.ResponseWriter, r *http.Request, doc []byte, asJSON bool) {
	w.Header().Set("Vary", "Accept, Authorization")
	media := "application/yaml"
	if asJSON {
		media = "application/json"
	}
	w.Header().Set("Content-Type", media)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(doc)) // also handles If-None-Match
}

func (s *Server) history(_ http.ResponseWriter, r *http.Request) (any, error) {
	return s.viewFor(r).History(), nil
}

// wantsJSON reports whether the client accepts JSON at least as much as YAML. JSON is the
// default of the API.
func wantsJSON(accept string) bool {
	for part := range strings.SplitSeq(accept, ",") {
		switch media, _, _ := mime.ParseMediaType(part); media {
		case "application/json":
			return true
		case "application/yaml", "application/x-yaml", "text/yaml":
			return false
		}
	}
	return true
}

// RouteReviewer is implemented by Routes that can return the warnings about a route file.
type RouteReviewer interface {
	// Review is like Validate, but also returns the warnings. Of the options, only Restricted and Source count.
	Review(doc []byte, o api.ApplyOptions) ([]api.Mistake, error)
}

func (s *Server) validate(w http.ResponseWriter, r *http.Request) (any, error) {
	doc, done, err := s.readRouteFile(w, r)
	if err != nil {
		return nil, err
	}
	defer done()
	reviewer, ok := s.routes.(RouteReviewer)
	if !ok {
		return api.Validation{Valid: true}, s.viewFor(r).Validate(doc)
	}
	warnings, err := reviewer.Review(doc, api.ApplyOptions{Restricted: isRestricted(r), Source: sourceOf(r)})
	return api.Validation{Valid: true, Warnings: warnings}, err
}

// checkMesh asks the nodes about a change. Its query is that of apply.
func (s *Server) checkMesh(routes RouteChecker) handler {
	return func(w http.ResponseWriter, r *http.Request) (any, error) {
		o, err := applyOptions(r)
		if err != nil {
			return nil, err
		}
		doc, done, err := s.readRouteFile(w, r)
		if err != nil {
			return nil, err
		}
		defer done()
		return routes.CheckMesh(r.Context(), doc, o)
	}
}

func (s *Server) apply(w http.ResponseWriter, r *http.Request) (any, error) {
	return s.change(w, r, func(doc []byte, o api.ApplyOptions) (api.Applied, error) {
		return s.applyOrTry(r, doc, o)
	})
}

// applyOrTry applies a route file, or begins the trial that the options ask for.
func (s *Server) applyOrTry(r *http.Request, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	if o.Trial != nil {
		return s.beginTrial(r.Context(), doc, o)
	}
	return s.routes.Apply(r.Context(), doc, o)
}

// takeBack returns the handler of a rollback or an undo.
func (s *Server) takeBack(
	what string,
	do func(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error),
) handler {
	return func(w http.ResponseWriter, r *http.Request) (any, error) {
		return s.change(w, r, func(doc []byte, o api.ApplyOptions) (api.Applied, error) {
			version, err := rollbackVersion(r.URL.Query(), doc)
			if err == nil && o.Trial != nil {
				err = api.NewProblem(http.StatusBadRequest, "?trial: a %s is for all clients", what)
			}
			if err == nil && o.Strict {
				err = api.NewProblem(http.StatusBadRequest, "?strict: the nodes are not asked about a %s", what)
			}
			if err == nil && o.Delete != "" {
				err = api.NewProblem(http.StatusBadRequest, "?delete: the version decides what a %s deletes", what)
			}
			if err != nil {
				return api.Applied{}, err
			}
			return do(r.Context(), version, o)
		})
	}
}

// rollbackVersion returns the version of a rollback or an undo, from the query or the body.
func rollbackVersion(query url.Values, doc []byte) (string, error) {
	var ask struct {
		Version json.RawMessage `json:"version"` // number or "VERSION@NODE"
	}
	if len(doc) > 0 {
		if err := decodeStrict(doc, &ask); err != nil {
			return "", err
		}
	}
	version := cmp.Or(query.Get("version"), strings.Trim(string(ask.Version), `"`))
	if version == "" {
		return "", api.NewProblem(
			http.StatusBadRequest,
			"the version is missing: add ?version=VERSION or ?version=VERSION@NODE",
		)
	}
	return version, nil
}

// change makes a change and returns the result. With o.Wait it first waits until enough
// nodes serve the change, or until o.Timeout.
func (s *Server) change(
	w http.ResponseWriter,
	r *http.Request,
	do func(doc []byte, o api.ApplyOptions) (api.Applied, error),
) (any, error) {
	o, err := applyOptions(r)
	if err != nil {
		return nil, err
	}
	doc, done, err := s.readRouteFile(w, r)
	if err != nil {
		return nil, err
	}
	defer done()
	applied, err := do(doc, o)
	done() // the next file need not wait for the other nodes
	if err != nil {
		return nil, err
	}
	// A trial may take long to reach all clients, so the response does not wait for it.
	if o.Wait != "" && applied.Trial != nil {
		applied.Wait = new(s.node.Status().Held(o.Wait, applied.Version+1))
	} else if o.Wait != "" && !o.DryRun {
		ctx, cancel := context.WithTimeout(r.Context(), o.Timeout)
		defer cancel()
		applied.Wait = new(wait(ctx, s.node.Status, o.Wait, applied.Version))
	}
	if !o.DryRun {
		w.Header().Set("ETag", api.ETag(applied.Version, applied.Digest))
	}
	return applied, nil
}

func (s *Server) explain(r *http.Request, mesh bool) (any, error) {
	q := r.URL.Query()
	asked := api.ExplainRequest{
		Method:  q.Get("method"),
		URL:     q.Get("url"),
		Headers: q["header"],
		Client:  q.Get("client"),
	}
	if mesh {
		return s.routes.ExplainMesh(r.Context(), asked)
	}
	return s.routes.Explain(asked)
}

// wantsMesh reports whether the query asks for the data of all nodes, by ?mesh=1.
func wantsMesh(q url.Values) (bool, error) {
	if !q.Has("mesh") {
		return false, nil
	}
	mesh, err := parseBool(q.Get("mesh"))
	if err != nil {
		return false, api.NewProblem(http.StatusBadRequest, "?mesh=%s: %v", q.Get("mesh"), err)
	}
	return mesh, nil
}

func parseBool(value string) (bool, error) {
	yes, err := strconv.ParseBool(value)
	if err != nil {
		return false, errors.New("must be 1, 0, true or false")
	}
	return yes, nil
}

// schema sends the JSON Schema of route files.
func schema(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/schema+json")
	_, _ = w.Write(routetable.Schema()) // an error means that the client has disconnected
}

func body(w http.ResponseWriter, r *http.Request) ([]byte, error) { return readBody(w, r, maxBody) }

// readRouteFile reads the route file of a request. The caller calls done, at least once, when it has processed the
// file. Large files take turns, because processing one can take more than a gigabyte of memory.
func (s *Server) readRouteFile(w http.ResponseWriter, r *http.Request) (doc []byte, done func(), err error) {
	doc, err = readBody(w, r, routefile.MaxSize)
	if err != nil || len(doc) <= maxBody {
		return doc, func() {}, err
	}
	select {
	case s.largeFile <- struct{}{}:
		return doc, sync.OnceFunc(func() { <-s.largeFile }), nil
	case <-r.Context().Done():
		return nil, nil, api.NewProblem(http.StatusServiceUnavailable, "the node is busy with another large route file")
	}
}

func readBody(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	doc, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, api.NewProblem(
			http.StatusRequestEntityTooLarge,
			"the body is too large: at most %d bytes are allowed",
			tooLarge.Limit,
		)
	}
	if err != nil {
		return nil, api.NewProblem(http.StatusBadRequest, "read body: %v", err)
	}
	// The body is complete, and the response may take longer.
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	return doc, nil
}

// applyOptions parses the query. Unknown parameters are errors, so that a misspelled
// dry_run does not apply the file.
func applyOptions(r *http.Request) (api.ApplyOptions, error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return api.ApplyOptions{}, api.NewProblem(http.StatusBadRequest, "read query: %v", err)
	}
	o := api.ApplyOptions{
		IfMatch:    r.Header.Get("If-Match"),
		By:         caller(r),
		Restricted: isRestricted(r),
		Timeout:    defaultWait,
	}
	for name, values := range query {
		value := values[len(values)-1]
		switch name {
		case "prune":
			o.Prune, err = parseBool(value)
		case "partial":
			o.Partial, err = parseBool(value)
		case "delete":
			o.Delete = strings.Join(values, ",")
		case "dry_run":
			o.DryRun, err = parseBool(value)
		case "strict":
			o.Strict, err = parseBool(value)
			o.Force = !o.Strict
		case "now":
			o.Now, err = parseBool(value)
		case "message":
			o.Message = value
		case "source":
			o.Source = value
			if !routetable.IsName(value) {
				err = errors.New("must be the name of a controller: letters, digits, dots, dashes and underscores")
			}
		case "wait":
			o.Wait = value
			err = api.CheckWait(value)
		case "timeout":
			if o.Timeout, err = time.ParseDuration(value); err != nil || o.Timeout < 0 {
				err = errors.New("must be a duration such as 10s")
			}
			o.Timeout = min(o.Timeout, maxWait)
		case "trial", "for", "by", "expect":
			err = setTrialOption(&o, query, name, value)
		case "version": // used by rollback and undo
		default:
			err = errors.New("unknown parameter")
		}
		if err != nil {
			return o, api.NewProblem(http.StatusBadRequest, "?%s=%s: %v", name, value, err)
		}
	}
	return o, checkSource(r, &o)
}
