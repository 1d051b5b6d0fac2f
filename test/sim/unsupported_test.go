package sim

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/roster"
	"github.com/meshgw/meshgw/routetable"
)

// The region eu has the preferred endpoints and a single node, which restarts as different releases.
func TestAMemberThatIsTooOldGetsNoTrafficAndIsReported(t *testing.T) {
	const near, far = time.Millisecond / 2, 40 * time.Millisecond
	mesh := &shape{
		regions: []string{"ap", "eu", "us"}, profile: "wan", largeMesh: 64,
		nodes:   []place{distantClient: {0, "10.0.0.1"}, distantWriter: {1, "10.0.0.2"}, distantNeighbour: {2, "10.0.0.3"}},
		latency: [][]time.Duration{{near, far, far}, {far, near, far}, {far, far, near}},
	}
	withTraffic(t, 1, mesh, func(tr *traffic) {
		defer close(tr.done)
		serveInEUAndUS(tr)
		session, _, _ := strings.Cut(tr.send(request{node: distantClient, path: "/sticky"}).header.Get("Set-Cookie"), ";")
		if session == "" {
			tr.log.fail("the client has no session")
		}
		for _, step := range []struct {
			capability int
			want       memberUse
		}{
			{roster.OldestCapability, memberUse{http: "eu", session: "eu", tcp: "eu", isInDNS: true}},
			{roster.OldestCapability - 1, memberUse{http: "us", session: "us", tcp: "us", isInBill: true, isInDiagnosis: true}},
			{roster.CurrentCapability, memberUse{http: "eu", session: "eu", tcp: "eu", isInDNS: true, isInBill: true}},
		} {
			m := tr.machines[distantWriter]
			tr.stop(m)
			m.capability = step.capability
			tr.start(m)
			for range 60 { // a region that has returned gets its requests back gradually
				tr.send(request{node: distantClient, path: "/plain"})
				tr.pass(2 * time.Second)
			}
			for range 5 {
				if got := useOfMember(tr, m, session); got != step.want {
					tr.log.fail("with the capability %d: got %+v, want %+v", step.capability, got, step.want)
				}
			}
		}
		upgraded := tr.machines[distantWriter]
		member, err := tr.machines[distantClient].process.client.RemoveNode(tr.t.Context(), upgraded.name)
		if err != nil || member.Status != api.MemberAlive {
			tr.log.fail("accepting the gap has returned %+v and %v, want a live member", member, err)
		}
		if useOfMember(tr, upgraded, session).isInBill {
			tr.log.fail("the usage report still names the member")
		}
	})
}

// serveInEUAndUS adds routes whose upstreams prefer eu, and a monthly quota. The endpoints respond with their region.
func serveInEUAndUS(tr *traffic) {
	var web, tcp []routetable.Endpoint
	for _, e := range []struct{ region, ip string }{{"eu", leasedIP}, {"us", "10.2.0.8"}} {
		tr.addReliableService(new(routetable.Spec), "", e.ip)(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Region", e.region)
		})
		web = append(web, routetable.Endpoint{URL: "http://" + e.ip + ":80", Region: e.region})
		tcp = append(tcp, routetable.Endpoint{URL: "tcp://" + e.ip + ":80", Region: e.region})
	}
	order := &routetable.Failover{Regions: []string{"eu", "us"}}
	objects := routetable.Spec{
		Listeners: []routetable.Listener{{Name: "tcp", Address: ":" + databasePort, Protocol: "tcp"}},
		Upstreams: []routetable.Upstream{
			{Name: "plain", Endpoints: web, Failover: order},
			{Name: "sticky", Endpoints: web, Failover: order, Balance: &routetable.Balance{Sticky: &routetable.Sticky{}}},
			{Name: "tcp", Endpoints: tcp, Failover: order, Protocol: "tcp"},
		},
		Routes: []routetable.Route{
			{Name: "plain", Upstream: "plain", Match: []routetable.Match{{Path: "/plain"}}},
			{Name: "sticky", Upstream: "sticky", Match: []routetable.Match{{Path: "/sticky"}}},
			{Name: "tcp", Upstream: "tcp", Listeners: []string{"tcp"}},
		},
	}
	quota := fmt.Sprintf(`
limits: [{name: calls, rate: 1000/month, key: [tenant]}]
tenants: [{name: acme, identify: {api_key_sha256: ["%x"]}}]`, sha256.Sum256([]byte("key")))
	m := tr.machines[distantClient]
	if _, err := m.process.client.Apply(tr.t.Context(), []byte(quota), api.ApplyOptions{}); err != nil {
		tr.log.fail("the quota is not applied: %v", err)
	}
	if err := tr.applyAt(m, &objects, api.ApplyOptions{}); err != nil {
		tr.log.fail("the routes are not applied: %v", err)
	}
	tr.pass(3 * warmUp)
}

// memberUse is how the node distantClient treats another member.
type memberUse struct {
	http, session, tcp string // the regions that serve its clients
	isInDNS            bool
	isInBill           bool // the usage report is incomplete, and names the member
	isInDiagnosis      bool // the doctor fails, and says that the member must be upgraded
}

func useOfMember(tr *traffic, m *machine, session string) memberUse {
	use := memberUse{
		http:    tr.send(request{node: distantClient, path: "/plain"}).header.Get("X-Region"),
		session: tr.send(request{node: distantClient, path: "/sticky", headers: []string{"Cookie: " + session}}).header.Get("X-Region"),
		tcp:     regionOverTCP(tr),
	}
	l := &lookup{server: distantClient, name: "eu." + dnsZone + "."}
	if err := tr.resolve(l); err != nil || len(l.nodes) == 0 {
		tr.log.fail("%v, and the error %v", l, err)
	}
	use.isInDNS = slices.Contains(l.nodes, m.index)

	client := tr.adminClient(distantClient)
	bill, err := client.AllTenantUsage(tr.t.Context(), api.TenantUsageQuery{})
	if err != nil {
		tr.log.fail("no usage report: %v", err)
	}
	use.isInBill = bill.Incomplete && strings.Contains(strings.Join(bill.Warnings, " "), m.name)

	diagnosis, err := client.Doctor(tr.t.Context())
	if err != nil {
		tr.log.fail("no diagnosis: %v", err)
	}
	for _, check := range diagnosis.Checks {
		for _, f := range check.Findings {
			if f.Code == "node_unsupported" && slices.Equal(f.Nodes, []string{m.name}) {
				use.isInDiagnosis = !diagnosis.OK && strings.Contains(f.What, "upgrade it")
			}
		}
	}
	return use
}

// regionOverTCP returns the region that responds at the TCP listener of distantClient, or the text of an error.
func regionOverTCP(tr *traffic) string {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(ctx context.Context, _, addr string) (net.Conn, error) { return tr.operator.Dial(ctx, addr) },
	}}
	response, err := client.Get("http://" + net.JoinHostPort(tr.shape.nodes[distantClient].ip, databasePort))
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.Header.Get("X-Region")
}
