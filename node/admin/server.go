package admin

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Node is the node that the server shows and operates. Methods must be safe for
// concurrent use, and must not block unless their comment says so.
type Node interface {
	Status() api.Status
	Mesh() api.Mesh
	// Limits returns the use of limits on this node or in the whole mesh. key selects some of them. It may
	// block, but returns when ctx ends.
	Limits(ctx context.Context, key string, mesh bool) []api.LimitUse
	// ShowDescriptors adds the values of Envoy descriptors that the route table names, which may be secret.
	ShowDescriptors(used []api.LimitUse)
	// Traffic returns the client requests of this node or of the whole mesh. It may block, but returns when ctx
	// ends.
	Traffic(ctx context.Context, mesh bool) api.Traffic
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
	// BusiestTraffic is Traffic of the whole mesh. In a large mesh it leaves out the routes with
	// few requests, so that it can be called every few seconds.
	BusiestTraffic(ctx context.Context) api.Traffic
	// TrafficHistory returns the requests of the last hour. It may block, but returns when ctx ends. Errors are
	// *api.Problem.
	TrafficHistory(ctx context.Context, o api.TrafficHistoryOptions) (api.TrafficHistory, error)
	// AwaitEnvoys waits until the Envoys have the state of the nodes, or until ctx ends, and returns the late Envoys.
	AwaitEnvoys(ctx context.Context) (late []string)
	// Bans returns the active bans.
	Bans() []api.Ban
	// ServedCertificates returns the certificates of the HTTPS listeners.
	ServedCertificates() []api.ServedCertificate

	// AdminCalls returns the rows of the node's parts and features. New calls it once.
	AdminCalls() []admincalls.Call
	// AwaitDataState waits a few seconds at most for the node to reach a data state, and otherwise returns an
	// *api.Problem. The router calls it before each admin call.
	AwaitDataState(ctx context.Context, needed datastate.State) error
}

// Routes reads and changes the route table. It must be safe for concurrent use. Errors
// are *api.Problem: status 404 for an unknown version, 412 if IfMatch does not match, 422
// for an invalid document, with all errors.
type Routes interface {
	// Document returns the route table as a route file, YAML or JSON. version is VERSION
	// or VERSION@NODE; empty is the current table.
	Document(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error)
	// Review checks a route file, YAML or JSON, and returns the warnings. Of the options, only Restricted,
	// ReadOnly, Source and Team count.
	Review(doc []byte, o api.ApplyOptions) ([]api.Mistake, error)
	// Apply applies a route file. It ignores Wait and Timeout, which the server handles. With
	// Strict it returns status 409 if a node could not serve all of it.
	Apply(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error)
	// Rollback restores the content of an earlier version as a new version.
	Rollback(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error)
	// History returns the last changesets, newest first, without secrets.
	History() []api.Changeset
	// Explain returns the route that matches a request.
	Explain(r api.ExplainRequest) (api.Explanation, error)
	// ExplainMesh calls Explain on all nodes. It may block, but returns when ctx ends.
	ExplainMesh(ctx context.Context, r api.ExplainRequest) (api.MeshExplanation, error)

	// DocumentForReaders is Document without secrets. Apply restores them in what it returns.
	DocumentForReaders(version string, asJSON bool) (doc []byte, of api.RoutesVersion, err error)

	// Backup is like Document for the current table, but also lists the controllers that own objects.
	Backup(asJSON, hideSecrets bool) (doc []byte, err error)
	// ListRoutes returns the routes in service, ordered by name.
	ListRoutes() []api.RouteSummary
	// CheckMesh asks all nodes whether they could serve the table after Apply. It changes nothing. It may
	// block, but returns when ctx ends.
	CheckMesh(ctx context.Context, doc []byte, o api.ApplyOptions) (api.RoutesCheck, error)
	// Retry serves the changes that were set aside because they ended the process. It returns an *api.Problem
	// with status 409 if there are none.
	Retry() error
	// Undo takes back what a version changed, and keeps later edits. It returns an *api.Problem with
	// status 409 if they changed the same objects.
	Undo(ctx context.Context, version string, o api.ApplyOptions) (api.Applied, error)
	// ConfirmRoutes returns nil once a node that serves a version of the route table has saved it.
	ConfirmRoutes(ctx context.Context, node string, version uint64) error

	Trials
}

const (
	maxHeader = 64 << 10
	// maxBody limits the bodies of requests other than route files.
	maxBody = 16 << 20
	// bodyTimeout is long enough for a large route file over a slow connection.
	bodyTimeout   = 30 * time.Second
	headerTimeout = 5 * time.Second
	idleTimeout   = 2 * time.Minute
	// maxWait is the longest time that a request waits for other nodes.
	maxWait         = admincalls.MaxWait
	shutdownTimeout = 2 * time.Second // enough for a scrape; requests that wait for other nodes are canceled first
)

// Server serves the admin API. Create it with New.
type Server struct {
	node       Node
	routes     Routes
	teams      func(name string) TeamRoutes // nil until WithTeams
	liveEvents *broadcaster                 // for GET /v1/live
	pageEvents *broadcaster                 // for the status page
	access     access
	handler    http.Handler
	router     *router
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
	s.router = newRouter(s.calls(metrics), node, s.isDeclared, log)
	s.handler = harden(requireAuth(&s.access, s.router, log, s.router.mux))
	s.handler = probeWithOptions(nameTokenFile(&s.access.local, s.handler))
	return s
}

// WithLocal sets how programs on this machine authenticate. It has to be called before Serve.
func (s *Server) WithLocal(l Local) *Server {
	s.access.local = l
	if l.Token != "" {
		s.access.localTokens = Tokens{{Name: "local", Role: RoleWrite, sum: sha256.Sum256([]byte(l.Token))}}
	}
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
	s.access.tokens.Store(&tokens)
}

// Calls returns the whole table of admin calls.
func (s *Server) Calls() []admincalls.Call { return slices.Clone(s.router.calls) }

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
		ConnContext:       withConn,
		ReadHeaderTimeout: headerTimeout,
		WriteTimeout:      maxWait + time.Minute,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		BaseContext:       func(net.Listener) context.Context { return asked },
		ErrorLog:          log.New(serverLog{s.log}, "", 0),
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
