package ads

import (
	"errors"
	"path"
	"slices"
	"strings"
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	cds = resource.ClusterType
	eds = resource.EndpointType
	rds = resource.RouteType
)

// snapshotWith returns a snapshot whose route leads to one cluster. The version of a resource says what it contains.
func snapshotWith(cluster, settings string) *Snapshot {
	one := func(name, version string) Resources { return Resources{name: {Name: name, Version: version}} }
	return &Snapshot{
		Routing:   &Routing{Clusters: one(cluster, settings), Routes: one("r", "to-"+cluster), SafeRoutes: one("r", "safe")},
		Endpoints: one(cluster, "hosts"),
	}
}

// script plays Envoy's part of a session.
type script struct {
	t        *testing.T
	session  *session
	snapshot *Snapshot
	nonces   map[string]string
}

// expect checks the responses that are due.
func (s *script) expect(want ...string) {
	s.t.Helper()
	responses, err := s.session.next(s.snapshot)
	var got []string
	for _, r := range responses {
		s.nonces[r.TypeUrl] = r.Nonce
		text := strings.TrimPrefix(path.Ext(r.TypeUrl), ".")
		for _, sent := range r.Resources {
			text += " " + sent.Name + "=" + sent.Version
		}
		for _, name := range r.RemovedResources {
			text += " -" + name
		}
		got = append(got, text)
	}
	if err != nil || !slices.Equal(got, want) {
		s.t.Fatalf("got %q, %v; want %q", got, err, want)
	}
}

func (s *script) subscribe(typeURL string, initial map[string]string, names ...string) {
	s.session.receive(&discovery.DeltaDiscoveryRequest{TypeUrl: typeURL, ResourceNamesSubscribe: names, InitialResourceVersions: initial})
}

func (s *script) accept(typeURLs ...string) {
	for _, typeURL := range typeURLs {
		s.session.receive(&discovery.DeltaDiscoveryRequest{TypeUrl: typeURL, ResponseNonce: s.nonces[typeURL]})
	}
}

func (s *script) reject(typeURL string) {
	why := status.New(codes.Internal, "rejected").Proto()
	s.session.receive(&discovery.DeltaDiscoveryRequest{TypeUrl: typeURL, ResponseNonce: s.nonces[typeURL], ErrorDetail: why})
}

// reconnect returns the session of an Envoy that has the cluster a, with its endpoints and its route.
func reconnect(t *testing.T, snapshot *Snapshot) *script {
	t.Helper()
	s := &script{t: t, session: newSession(false), snapshot: snapshot, nonces: map[string]string{}}
	s.subscribe(cds, map[string]string{"a": "1"})
	s.subscribe(eds, map[string]string{"a": "hosts"}, "a")
	s.subscribe(rds, map[string]string{"r": "to-a"}, "r")
	return s
}

func settled(t *testing.T) *script {
	t.Helper()
	s := reconnect(t, snapshotWith("a", "1"))
	s.expect("Cluster", "ClusterLoadAssignment a=hosts")
	s.accept(cds, eds)
	s.expect()
	return s
}

func TestRoutesWaitForTheirClustersAndOldClustersGoLast(t *testing.T) {
	for _, isReconnecting := range []bool{false, true} {
		s := settled(t)
		s.snapshot = snapshotWith("b", "1")
		if isReconnecting {
			s = reconnect(t, s.snapshot)
		}
		s.expect("Cluster b=1")
		s.subscribe(eds, nil, "b")
		s.expect("ClusterLoadAssignment b=hosts")
		s.accept(eds)
		s.expect()
		s.accept(cds)
		s.expect("RouteConfiguration r=to-b")
		s.expect()
		s.accept(rds)
		s.expect("Cluster -a")
	}
}

func TestAChangedClusterGetsItsEndpointsAgain(t *testing.T) {
	s := settled(t)
	s.snapshot = snapshotWith("a", "2")
	s.expect("Cluster a=2", "ClusterLoadAssignment a=hosts")
}

func TestAClusterThatIsRemovedAtOnceStillGetsItsEndpoints(t *testing.T) {
	s := settled(t)
	s.snapshot = snapshotWith("b", "1")
	s.expect("Cluster b=1")
	s.snapshot = snapshotWith("a", "1")
	s.subscribe(eds, nil, "b")
	s.expect("ClusterLoadAssignment b=hosts")
	s.accept(eds, cds)
	s.expect("Cluster -b")
}

func TestARejectionSendsEverythingToTheNodesUntilTheNextChange(t *testing.T) {
	s := settled(t)
	s.snapshot = snapshotWith("a", "2")
	s.expect("Cluster a=2", "ClusterLoadAssignment a=hosts")
	s.accept(eds)
	s.reject(cds)
	s.expect("RouteConfiguration r=safe")
	s.accept(rds)
	s.expect()

	s.snapshot = snapshotWith("a", "2")
	s.expect("Cluster a=2", "ClusterLoadAssignment a=hosts")
	s.accept(eds, cds)
	s.expect("RouteConfiguration r=to-a")
}

func TestAReplicaWithoutRoutesTurnsAwayAnEnvoyThatNeedsThem(t *testing.T) {
	s := reconnect(t, new(Snapshot))
	if responses, err := s.session.next(s.snapshot); !errors.Is(err, errNoRoutes) {
		t.Errorf("got %v, %v", responses, err)
	}
}

func TestAReplicaThatHasLostItsNodeTakesNoNewEnvoys(t *testing.T) {
	server := New(func() bool { return false }, zerolog.Nop(), prometheus.NewRegistry())
	server.Set(snapshotWith("a", "1"), "")
	if err := server.serve(nil, nil); status.Code(err) != codes.Unavailable {
		t.Errorf("got %v", err)
	}
}
