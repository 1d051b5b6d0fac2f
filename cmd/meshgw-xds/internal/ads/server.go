// Package ads serves Envoys by the incremental form of xDS.
//
// Each stream brings one Envoy to the newest snapshot, in an order in which no request fails: clusters, endpoints, routes,
// and last the removal of clusters. The caches of go-control-plane cannot do that, because they send each type without
// regard to what Envoy has acknowledged.
//
// session.go decides what to send, server.go runs the streams, and dispatch.go tells Envoys from gRPC clients.
// streams.go keeps what each Envoy has acknowledged, and listener.go finds out who has ended a stream.
package ads

import (
	"context"
	"sync"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// Server serves the newest snapshot. It is safe for concurrent use.
type Server struct {
	isCurrent  func() bool
	log        zerolog.Logger
	streams    prometheus.Gauge
	rejections prometheus.Counter

	mu      sync.Mutex
	newest  *Snapshot
	changed chan struct{} // closed when newest is replaced
	mark    string        // the last mark after which the node's state was found to equal newest; may be empty
	known   map[string]*stream
}

// New returns a server. Call Set before it serves a stream.
//
// While isCurrent returns false, the server refuses new streams. Such an Envoy may come from a replica with a newer route
// table, and would lose its guards.
func New(isCurrent func() bool, log zerolog.Logger, registry prometheus.Registerer) *Server {
	s := &Server{isCurrent: isCurrent, log: log, changed: make(chan struct{}), known: map[string]*stream{}}
	s.streams = prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "meshgw_xds_envoys",
		Help: "Number of Envoys that are connected.",
	})
	s.rejections = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "meshgw_xds_envoy_rejections_total",
		Help: "Updates that an Envoy has rejected. The log has the reasons.",
	})
	registry.MustRegister(s.streams, s.rejections)
	return s
}

// Set replaces the snapshot. mark is what the node returned before the snapshot's state was read, or empty.
func (s *Server) Set(snapshot *Snapshot, mark string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark = mark
	if snapshot.equals(s.newest) {
		for _, st := range s.known {
			s.advance(st)
		}
		return
	}
	s.newest = snapshot
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *Server) get() (newest *Snapshot, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newest, s.changed
}

// serve runs the stream of one Envoy.
func (s *Server) serve(stream deltaStream, first *discovery.DeltaDiscoveryRequest) (err error) {
	if !s.isCurrent() {
		return status.Error(codes.Unavailable, "the node of this meshgw-xds does not answer")
	}
	s.streams.Inc()
	defer s.streams.Dec()
	ctx, stop := context.WithCancelCause(stream.Context())
	defer stop(nil)
	requests := make(chan *discovery.DeltaDiscoveryRequest)
	go func() { stop(receive(ctx, stream, requests)) }() // gRPC ends its Recv when this function returns

	log := s.log.With().Str("client", first.GetNode().GetId()).Logger()
	known := s.open(ctx, first.GetNode().GetId())
	defer func() { s.end(known, isClosedByClient(ctx, err)) }()
	envoy := newSession(isSameMachine(ctx))
	envoy.receive(first)
	for {
		snapshot, changed := s.get()
		responses, err := envoy.next(snapshot)
		if err != nil {
			log.Warn().Err(err).Msg("an Envoy is turned away")
			return status.Error(codes.FailedPrecondition, err.Error())
		}
		s.note(known, envoy, snapshot)
		for _, response := range responses {
			if err := stream.Send(response); err != nil {
				return err
			}
		}
		select {
		case r := <-requests:
			s.noteRejection(log, r)
			envoy.receive(r)
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (s *Server) noteRejection(log zerolog.Logger, r *discovery.DeltaDiscoveryRequest) {
	if r.GetErrorDetail() == nil {
		return
	}
	s.rejections.Inc()
	log.Warn().
		Str("type", r.GetTypeUrl()).
		Str("reason", r.GetErrorDetail().GetMessage()).
		Msg("an Envoy has rejected an update")
}

// receive passes on the requests of a stream until it ends.
func receive(ctx context.Context, stream deltaStream, requests chan<- *discovery.DeltaDiscoveryRequest) error {
	for {
		r, err := stream.Recv()
		if err != nil {
			return err
		}
		select {
		case requests <- r:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
