package admin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
)

// Node is the node that the server shows and operates. Methods must be safe for
// concurrent use, and must not block unless their comment says so.
type Node interface {
	Status() api.Status
	Mesh() api.Mesh
	// Limits returns the use of limits on this node or in the whole mesh. key selects some of them. It may
	// block, but returns when ctx ends.
	Limits(ctx context.Context, key string, mesh bool) []api.LimitUse
	// Traffic returns the client requests of this node or of the whole mesh. It may block, but returns when ctx
	// ends.
	Traffic(ctx context.Context, mesh bool) api.Traffic
	// Request returns the records of a request on this node or in the whole mesh. It may block, but returns
	// when ctx ends. Errors are *api.Problem, with status 404 if no node has a record.
	Request(ctx context.Context, id string, mesh bool) (api.RequestTrace, error)
	// EndpointUse returns the use of an endpoint by all nodes. It may block, but returns when ctx ends.
	EndpointUse(ctx context.Context, url string) api.EndpointUse
	// Events returns recent log lines of this node or of the whole mesh. It may block, but returns when ctx
	// ends.
	Events(ctx context.Context, mesh bool) api.Events
	// Doctor diagnoses the whole mesh. It may block, but returns when ctx ends.
	Doctor(ctx context.Context) api.Diagnosis
	Ready() (ok bool, why string) // why is the reason if ok is false
	Drain()
	Undrain()
	// Reload reads the files of the settings again. If some cannot be read, their old
	// content stays in use, and Reload returns an error.
	Reload() error
	// SetWeight sets the relative capacity of the node. Errors are *api.Problem.
	SetWeight(weight int) error
	// SetClock shifts the wall clock of the node, for tests. Errors are *api.Problem.
	SetClock(offset time.Duration) error
	Bans
	Keys
}

// Routes reads and changes the route table. It must be safe for concurrent use. Errors
// are *api.Problem: status 404 for an unknown version, 412 if IfMatch does not match, 422
// for an invalid document, with all errors.
type Routes interface {
	// Document returns the route table as a route file, YAML or JSON. version is VERSION
	// or VERSION@NODE; empty is the current table.
	Document(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error)
	// Validate checks a route file, YAML or JSON.
	Validate(doc []byte) error
	// Apply applies a route file. It ignores Wait and Timeout, which the server handles. With
	// Strict it returns status 409 if a node could not serve all of it.
	Apply(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error)
	// Rollback restores the content of an earlier version as a new version.
	Rollback(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error)
	// History returns the last changesets, newest first.
	History() []api.Changeset
	// Explain returns the route that matches a request.
	Explain(r api.ExplainRequest) (api.Explanation, error)
	// ExplainMesh calls Explain on all nodes. It may block, but returns when ctx ends.
	ExplainMesh(ctx context.Context, r api.ExplainRequest) (api.MeshExplanation, error)
}

// RouteChecker is implemented by Routes that can ask the nodes of a mesh about a change.
type RouteChecker interface {
	// CheckMesh asks all nodes whether they could serve the table after Apply. It changes nothing. It may
	// block, but returns when ctx ends.
	CheckMesh(ctx context.Context, doc []byte, o api.ApplyOptions) (api.RoutesCheck, error)
}

// RouteRetrier is implemented by Routes that set changes aside which ended the process.
type RouteRetrier interface {
	// Retry serves these changes all the same. It returns an *api.Problem with status 409 if
	// there are none.
	Retry() error
}

// RouteUndoer is implemented by Routes that can take back a single version.
type RouteUndoer interface {
	// Undo takes back what a version changed, and keeps later edits. It returns an *api.Problem with
	// status 409 if they changed the same objects.
	Undo(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error)
}

const (
	maxHeader = 64 << 10
	// maxBody limits the bodies of requests other than route files.
	maxBody = 16 << 20
	// bodyTimeout is long enough for a large route file over a slow connection.
	bodyTimeout   = 30 * time.Second
	headerTimeout = 5 * time.Second
	idleTimeout   = 2 * time.Minute
	// defaultWait is how long a request waits for other nodes to serve a change.
	defaultWait     = 30 * time.Second
	maxWait         = 10 * time.Minute
	shutdownTimeout = 2 * time.Second // enough for a scrape; requests that wait for other nodes are canceled first
)

// Server serves the admin API. Create it with New.
type Server struct {
	node       Node
	routes     Routes
	liveEvents *broadcaster // for GET /v1/live
	pageEvents *broadcaster // for the status page
	access     access
	handler    http.Handler
	patterns   []string
	largeFile  chan struct{} // holds a value while a route file above maxBody is processed
	log        zerolog.Logger
}

// New returns a Server. If there are no tokens, it rejects requests from other hosts,
// unless open is set.
func New(node Node, routes Routes, tokens Tokens, open bool, metrics prometheus.Gatherer, log zerolog.Logger) *Server {
	s := &Server{
		node:       node,
		routes:     routes,
		liveEvents: newBroadcaster(allTopics(node)),
		pageEvents: newBroadcaster(pageTopics(node)),
		log:        log,
	}
	s.largeFile = make(chan struct{}, 1)
	s.access.open = open
	s.SetTokens(tokens)
	m := s.mux(metrics)
	s.handler = harden(requireAuth(&s.access, log, audit(log, holdBackSources(node, m))))
	s.patterns = m.patterns
	return s
}

// WithLocal sets how programs on this machine authenticate. It has to be called before Serve.
func (s *Server) WithLocal(l Local) *Server {
	s.access.local = l
	s.storeTokens(*s.access.tokens.Load())
	return s
}

// SetTokens replaces the tokens. Who has none of them any more gets no more responses.
func (s *Server) SetTokens(tokens Tokens) {
	for _, t := range tokens {
		if t.weak {
			s.log.Warn().
				Str("by", t.Name).
				Msgf("admin token is shorter than %d characters: replace it with a longer one", minTokenLength)
		}
	}
	s.storeTokens(tokens)
}

// storeTokens stores the tokens and that of programs on this machine.
func (s *Server) storeTokens(tokens Tokens) {
	if local := s.access.local.Token; local != "" {
		tokens = append(slices.Clip(tokens), Token{Name: "local", Role: RoleWrite, sum: sha256.Sum256([]byte(local))})
	}
	s.access.tokens.Store(&tokens)
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.handler.ServeHTTP(w, r) }

// Serve accepts connections on ln until ctx ends, and closes ln. It returns when all
// requests have ended.
func (s *Server) Serve(ctx context.Context, ln net.Listener) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	asked, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	wg.Go(func() { s.liveEvents.run(asked) })
	wg.Go(func() { s.pageEvents.run(asked) })
	var idle idleConns
	server := &http.Server{
		Handler:           s,
		ConnState:         idle.track,
		ReadHeaderTimeout: headerTimeout,
		WriteTimeout:      maxWait + time.Minute,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		BaseContext:       func(net.Listener) context.Context { return asked },
		ErrorLog:          log.New(s.log, "", 0),
	}
	stopped := make(chan struct{})
	unwatch := context.AfterFunc(ctx, func() {
		defer close(stopped)
		stop()
		within, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		if server.Shutdown(within) != nil {
			_ = server.Close() // abort requests that are still open
		}
	})
	if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
		if !unwatch() {
			<-stopped
		}
		_ = server.Close()
		return fmt.Errorf("serve admin: %w", err)
	}
	<-stopped
	return nil
}

func (s *Server) mux(metrics prometheus.Gatherer) *router {
	m := &router{ServeMux: http.NewServeMux()}
	get := func(path string, h handler) { m.Handle("GET "+path, h) }
	post := func(path string, h handler) { m.Handle("POST "+path, requireContentType(h)) }

	m.HandleFunc("GET /{$}", s.page)
	m.HandleFunc("GET /ui/", s.page)
	m.HandleFunc("GET /healthz", s.healthz)
	m.HandleFunc("GET /readyz", s.readyz)
	m.Handle("GET /metrics", metricsHandler(metrics))
	m.HandleFunc("GET /v1/openapi.json", describeAPI)
	get("/v1/status", show(s.node.Status))
	get("/v1/mesh", show(s.node.Mesh))
	get("/v1/upstreams", show(func() []api.Upstream { return s.node.Status().Upstreams }))
	get("/v1/endpoints", s.endpoints)
	get("/v1/limits", showMesh(func(r *http.Request, mesh bool) (any, error) {
		return s.node.Limits(r.Context(), r.URL.Query().Get("key"), mesh), nil
	}))
	get("/v1/traffic", showMesh(func(r *http.Request, mesh bool) (any, error) {
		return s.node.Traffic(r.Context(), mesh), nil
	}))
	get("/v1/traffic/history", s.trafficHistory)
	if reports, ok := s.node.(EndpointTrafficReports); ok {
		get("/v1/traffic/endpoints", endpointTraffic(reports))
	}
	get("/v1/caller", showCaller)
	if lister, ok := s.node.(RequestLister); ok {
		get("/v1/requests", listRequests(lister))
	}
	get("/v1/requests/{id}", showMesh(func(r *http.Request, mesh bool) (any, error) {
		return s.node.Request(r.Context(), r.PathValue("id"), mesh)
	}))
	get("/v1/events", showMesh(func(r *http.Request, mesh bool) (any, error) {
		return s.node.Events(r.Context(), mesh), nil
	}))
	m.HandleFunc("GET /v1/live", s.stream)
	get("/v1/doctor", func(_ http.ResponseWriter, r *http.Request) (any, error) {
		return s.node.Doctor(r.Context()), nil
	})

	post("/v1/drain", s.changeNode(func() error { s.node.Drain(); return nil }))
	post("/v1/undrain", s.changeNode(func() error { s.node.Undrain(); return nil }))
	post("/v1/reload", s.changeNode(s.reload))
	post("/v1/weight", withBody(s.weight))
	post("/v1/chaos/clock", withBody(s.clock))
	post("/v1/nodes/{name}/drain", s.rotate(true))
	post("/v1/nodes/{name}/undrain", s.rotate(false))
	post("/v1/nodes/{name}/keep-drained", s.keepDrained)
	if node, ok := s.node.(FailedMemberLister); ok {
		get("/v1/mesh/failed", listFailedMembers(node))
	}
	if node, ok := s.node.(LimitResetter); ok {
		post("/v1/limits/reset", resetLimit(node))
	}
	if node, ok := s.node.(MemberRemover); ok {
		post("/v1/nodes/{name}/remove", removeMember(node))
	}

	get("/v1/keys", func(_ http.ResponseWriter, r *http.Request) (any, error) { return s.node.GossipKeys(r.Context()) })
	post("/v1/keys/install", changeKey(s.node.InstallKey))
	post("/v1/keys/use", changeKey(s.node.UseKey))
	post("/v1/keys/remove", changeKey(s.node.RemoveKey))
	addBans(s.node, get, post)

	s.addCertificates(get, post)
	if sets, ok := s.node.(EndpointSets); ok {
		addEndpointSets(sets, get, post)
	}
	if secrets, ok := s.node.(Secrets); ok {
		addSecrets(secrets, get, post)
	}
	if tenants, ok := s.node.(Tenants); ok {
		addTenants(tenants, get, post)
	}
	if quotas, ok := s.node.(TenantQuotas); ok {
		get("/v1/tenants/{name}/usage", func(_ http.ResponseWriter, r *http.Request) (any, error) {
			return quotas.TenantUsage(r.Context(), r.PathValue("name"))
		})
	}
	if features, ok := s.node.(Features); ok {
		addFeatures(features, m)
	}

	m.HandleFunc("GET /v1/routes", s.document)
	m.HandleFunc("GET /v1/routes/schema", schema)
	get("/v1/routes/history", s.history)
	get("/v1/routes/explain", showMesh(s.explain))
	post("/v1/routes", s.apply)
	post("/v1/routes/validate", s.validate)
	post("/v1/routes/rollback", s.takeBack("rollback", s.routes.Rollback))
	if routes, ok := s.routes.(RouteLister); ok {
		get("/v1/routes/list", show(routes.ListRoutes))
		post("/v1/routes/delete", s.deleteRoute(routes))
	}
	if routes, ok := s.routes.(RouteExporter); ok {
		m.HandleFunc("GET /v1/routes/backup", backup(routes))
	}
	if routes, ok := s.routes.(RouteUndoer); ok {
		post("/v1/routes/undo", s.takeBack("undo", routes.Undo))
	}
	if routes, ok := s.routes.(RouteChecker); ok {
		post("/v1/routes/check", s.checkMesh(routes))
	}
	if routes, ok := s.routes.(RouteRetrier); ok {
		post("/v1/routes/retry", func(http.ResponseWriter, *http.Request) (any, error) {
			err := routes.Retry()
			return s.node.Status().Routes, err
		})
	}
	if trials, ok := s.routes.(Trials); ok {
		get("/v1/routes/trial", show(trials.Trials))
		post("/v1/routes/trial/grow", growTrial(trials))
		post("/v1/routes/trial/promote", func(_ http.ResponseWriter, r *http.Request) (any, error) {
			return trials.PromoteTrial(caller(r))
		})
		post("/v1/routes/trial/stop", func(_ http.ResponseWriter, r *http.Request) (any, error) {
			return trials.StopTrial(caller(r))
		})
	}

	m.HandleFunc("GET /debug/pprof/", pprof.Index) // without cmdline, which would show secrets of the command line
	m.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	m.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	m.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	m.HandleFunc("/", notFound(m.ServeMux))
	return m
}

func (s *Server) healthz(w http.ResponseWriter, _ *http.Request) {
	_, _ = w.Write([]byte("ok\n"))
}

func (s *Server) readyz(w http.ResponseWriter, _ *http.Request) {
	if ok, why := s.node.Ready(); !ok {
		writeError(w, api.NewProblem(http.StatusServiceUnavailable, "%s", why))
		return
	}
	_, _ = w.Write([]byte("ready\n"))
}

func (s *Server) endpoints(_ http.ResponseWriter, r *http.Request) (any, error) {
	url := r.URL.Query().Get("url")
	if url == "" {
		return nil, api.NewProblem(http.StatusBadRequest, "the endpoint is missing: add ?url=URL")
	}
	return s.node.EndpointUse(r.Context(), url), nil
}

// changeNode changes this node and answers with its new state.
func (s *Server) changeNode(change func() error) handler {
	return func(http.ResponseWriter, *http.Request) (any, error) {
		if err := change(); err != nil {
			return nil, err
		}
		return s.node.Status().Node, nil
	}
}

// reload responds with 422 if a file could not be read.
func (s *Server) reload() error {
	if err := s.node.Reload(); err != nil {
		return api.NewProblem(http.StatusUnprocessableEntity, "%v", err)
	}
	return nil
}

func (s *Server) weight(_ *http.Request, ask api.Weight) (any, error) {
	if err := s.node.SetWeight(ask.Weight); err != nil {
		return nil, err
	}
	return s.node.Status().Node, nil
}

func (s *Server) clock(_ *http.Request, ask api.Clock) (any, error) {
	offset, err := time.ParseDuration(ask.Offset)
	if err != nil {
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"offset %q: must be a duration such as 90m or -24h",
			ask.Offset,
		)
	}
	if err := s.node.SetClock(offset); err != nil {
		return nil, err
	}
	return s.node.Status().Node, nil
}

// decodeStrict decodes a single JSON value and rejects unknown fields.
func decodeStrict(doc []byte, v any) error {
	if !utf8.Valid(doc) { // the decoder would silently replace the invalid bytes
		return api.NewProblem(http.StatusBadRequest, "read body: expected JSON in UTF-8")
	}
	d := json.NewDecoder(bytes.NewReader(doc))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return api.NewProblem(http.StatusBadRequest, "read body: %v", err)
	}
	if d.More() {
		return api.NewProblem(http.StatusBadRequest, "read body: more than one JSON value")
	}
	return nil
}
