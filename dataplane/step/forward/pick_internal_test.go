package forward

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/metrics"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/dial"
	"github.com/meshgw/meshgw/dataplane/upstream/discovery"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/internal/sched/pause"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/routetable"
)

// A retry that has become the probe of a half-open endpoint is sent there: no other
// request may go there before the outcome is known.
func TestARetryThatIsATrialRequestIsSentToThatEndpoint(t *testing.T) {
	table, problems := routetable.Compile(&routetable.Spec{
		Upstreams: []routetable.Upstream{{
			Name: "up", Failover: &routetable.Failover{Via: "direct"},
			Endpoints: []routetable.Endpoint{{URL: "http://10.0.0.1", Region: "eu"}, {URL: "http://10.0.0.2", Region: "eu"}, {URL: "http://10.0.0.3", Region: "us"}},
		}},
		Routes: []routetable.Route{{Name: "all", Upstream: "up"}},
	})
	if err := problems.Err(); err != nil {
		t.Fatal(err)
	}
	node := &endpoint.Node{
		Region: "eu", Dialer: &dial.Dialer{}, Conns: &upstream.Registry{}, Pauses: &pause.Detector{}, Spawn: func(func()) {}, Log: zerolog.Nop(),
	}
	regions := live.NewPlanner("eu-1", node, live.NewAddressBook(node, discovery.SystemLookup, nil, zerolog.Nop()), nil, zerolog.Nop())
	builder := live.Builder{
		Region: "eu", Metrics: metrics.New("eu", prometheus.NewRegistry()), Regions: regions, Traffic: telemetry.NewTraffic(), UnroutedTraffic: &telemetry.Series{},
	}
	fw := &Forwarder{Regions: regions}
	u := builder.Build(table, nil, nil).Upstreams[0]
	silent, sibling := u.Endpoints[0], u.Endpoints[1]
	stalled := &record{retryReason: routetable.RetryStalled}
	retry := func() *endpoint.Endpoint {
		x := &exchange.Exchange{Scratch: &exchange.Scratch{Tried: []*failover.Endpoint{silent.State}}, Decision: exchange.Decision{Target: &live.Target{Upstream: u}}}
		x.Attempt.Count, x.Attempt.RetriesUsed, x.Attempt.Duration = u.Attempts-1, u.Attempts-1, time.Second
		e, err := fw.pickForRetry(x, stalled)
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	if e := retry(); e.Local {
		t.Errorf("beside a sibling as silent it goes to %s", e.Configured.URL)
	}
	sibling.State.ProbeDone(time.Now().Add(-time.Hour), failover.ConnectFailed)
	if state := sibling.State.State(time.Now()); state.Status != failover.HalfOpen {
		t.Fatalf("the sibling is %v", state)
	}
	if e := retry(); e != sibling {
		t.Errorf("it is the probe of %s, and goes to %s", sibling.Configured.URL, e.Configured.URL)
	}
}
