package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"mime"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func (s *Server) document(r *request) (any, error) {
	asJSON := wantsJSON(r.Header.Get("Accept"))
	doc, of, err := s.viewFor(r).Document(r.Query.Text("version"), asJSON)
	if err != nil {
		return nil, err
	}
	r.Writer.Header().Set("ETag", api.ETag(of.Version, of.Digest))
	return sendRouteFile(doc, asJSON), nil
}

func (s *Server) backup(r *request) (any, error) {
	asJSON := wantsJSON(r.Header.Get("Accept"))
	doc, err := s.routes.Backup(asJSON, isRestricted(r))
	if !asJSON { // JSON that is cut off is never valid
		doc = routefile.MarkExport(doc)
	}
	return sendRouteFile(doc, asJSON), err
}

func sendRouteFile(doc []byte, asJSON bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Vary", "Accept, Authorization")
		media := "application/yaml"
		if asJSON {
			media = "application/json"
		}
		w.Header().Set("Content-Type", media)
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(doc)) // also handles If-None-Match
	}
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

func (s *Server) validate(r *request) (any, error) {
	doc, done, err := s.readRouteFile(r)
	if err != nil {
		return nil, err
	}
	defer done()
	o := callerOptions(r)
	o.Source = r.Source()
	warnings, err := s.routes.Review(doc, o)
	return api.Validation{Valid: true, Warnings: warnings}, err
}

// diff makes a dry run, whatever the query says.
func (s *Server) diff(r *request) (any, error) {
	o, err := applyOptions(r)
	if err != nil {
		return nil, err
	}
	doc, done, err := s.readRouteFile(r)
	if err != nil {
		return nil, err
	}
	defer done()
	o.DryRun = true
	return s.routes.Apply(r.Context(), doc, o)
}

// checkMesh asks the nodes about a change. Its query is that of apply.
func (s *Server) checkMesh(r *request) (any, error) {
	o, err := applyOptions(r)
	if err != nil {
		return nil, err
	}
	doc, done, err := s.readRouteFile(r)
	if err != nil {
		return nil, err
	}
	defer done()
	return s.routes.CheckMesh(r.Context(), doc, o)
}

func (s *Server) retry(_ *request) (any, error) {
	err := s.routes.Retry()
	return s.node.Status().Routes, err
}

func (s *Server) apply(r *request) (any, error) {
	return s.change(r, func(doc []byte, o api.ApplyOptions) (api.Applied, error) {
		return s.applyOrTry(r, doc, o)
	})
}

// applyOrTry applies a route file, or begins the trial that the options ask for.
func (s *Server) applyOrTry(r *request, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	if o.Trial != nil {
		return s.beginTrial(r.Context(), doc, o)
	}
	return s.routes.Apply(r.Context(), doc, o)
}

// takeBack makes a rollback or an undo.
func (s *Server) takeBack(
	r *request,
	what string,
	do func(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error),
) (any, error) {
	return s.change(r, func(doc []byte, o api.ApplyOptions) (api.Applied, error) {
		version, err := rollbackVersion(r.Query, doc)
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

// rollbackVersion returns the version of a rollback or an undo, from the query or the body.
func rollbackVersion(query admincalls.Query, doc []byte) (string, error) {
	var ask struct {
		Version json.RawMessage `json:"version"` // number or "VERSION@NODE"
	}
	if len(doc) > 0 {
		if err := decodeStrict(doc, &ask); err != nil {
			return "", err
		}
	}
	version := strings.Trim(string(ask.Version), `"`)
	if query.Has("version") {
		version = cmp.Or(query.List("version")[0], version) // unlike with the other options, the first value counts
	}
	if version == "" {
		return "", api.NewProblem(
			http.StatusBadRequest,
			"the version is missing: add ?version=VERSION or ?version=VERSION@NODE",
		)
	}
	return version, nil
}

// change makes a change and returns the result. With o.Wait it first waits until enough
// nodes have confirmed the change.
func (s *Server) change(
	r *request,
	do func(doc []byte, o api.ApplyOptions) (api.Applied, error),
) (any, error) {
	o, err := applyOptions(r)
	if err != nil {
		return nil, err
	}
	doc, done, err := s.readRouteFile(r)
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
		applied.Wait = new(s.awaitRoutes(r, applied.Version))
	}
	if !o.DryRun {
		r.Writer.Header().Set("ETag", api.ETag(applied.Version, applied.Digest))
	}
	return applied, nil
}

func (s *Server) explain(r *request) (any, error) {
	asked := api.ExplainRequest{
		Method:  r.Query.Text("method"),
		URL:     r.Query.Text("url"),
		Headers: r.Query.List("header"),
		Client:  r.Query.Text("client"),
		Tenant:  r.Query.Text("tenant"),
		Model:   r.Query.Text("model"),
	}
	if r.Query.Bool("mesh") {
		all, err := s.routes.ExplainMesh(r.Context(), asked)
		for i, e := range all.Answers {
			all.Answers[i] = ownExplanation(r, e)
		}
		return all, err
	}
	e, err := s.routes.Explain(asked)
	return ownExplanation(r, e), err
}

// schema sends the JSON Schema of route files.
func schema(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/schema+json")
	_, _ = w.Write(routetable.Schema()) // an error means that the client has disconnected
}

// readRouteFile reads the route file of a request. The caller calls done, at least once, when it has processed the
// file. Large files take turns, because processing one can take more than a gigabyte of memory.
func (s *Server) readRouteFile(r *request) (doc []byte, done func(), err error) {
	doc, err = readBody(r, routefile.MaxSize)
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

// appliedObjects returns the objects that a change has written or put on trial, for the audit log.
func appliedObjects(applied api.Applied) []string {
	if applied.Trial != nil {
		return trialObjects(*applied.Trial)
	}
	return changedObjects(applied.Changes)
}

func trialObjects(trial api.Trial) []string { return changedObjects(trial.Changes) }

func changedObjects(changes []api.Change) (objects []string) {
	for _, c := range changes {
		objects = append(objects, admincalls.Object(c.Kind, c.Name))
	}
	return objects
}
