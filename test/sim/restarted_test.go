package sim

import (
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable"
)

// applyFirstTable gives the mesh a route table, without which a restarted node waits for one.
func (tr *traffic) applyFirstTable() {
	tr.applyUpstream(routetable.Endpoint{URL: "http://" + leasedIP + ":80"})
}

// restart crashes a node and starts it again.
func (tr *traffic) restart(node int) {
	tr.crash(tr.machines[node], false)
	tr.start(tr.machines[node])
}

// awaitState waits until a node reports a state.
func (tr *traffic) awaitState(node int, state string) {
	tr.within(time.Minute, "the node is "+state, func() error {
		status, err := tr.adminClient(node).Status(tr.t.Context())
		if err == nil && status.Node.State != state {
			err = fmt.Errorf("it is %s", status.Node.State)
		}
		return err
	})
}

// awaitRcode waits until a name server responds to a query with a code.
func (tr *traffic) awaitRcode(limit time.Duration, server int, name string, qtype uint16, want int) {
	tr.within(limit, name+" gets "+dns.RcodeToString[want], func() error {
		c, err := tr.operator.Dial(tr.t.Context(), net.JoinHostPort(tr.shape.nodes[server].ip, dnsPort))
		if err != nil {
			return err
		}
		defer func() { _ = c.Close() }()
		response, _, err := new(dns.Client).ExchangeWithConn(new(dns.Msg).SetQuestion(name+"."+dnsZone+".", qtype), &dns.Conn{Conn: c})
		if err == nil && response.Rcode != want {
			err = fmt.Errorf("got %s", dns.RcodeToString[response.Rcode])
		}
		return err
	})
}

// awaitUnknown waits until the drift at a node has exactly these unknown nodes.
func (tr *traffic) awaitUnknown(node int, want ...string) {
	tr.within(20*time.Second, fmt.Sprint("the unknown nodes are ", want), func() error {
		status, err := tr.adminClient(node).Status(tr.t.Context())
		if err == nil && !slices.Equal(status.Drift.Unknown, want) {
			err = fmt.Errorf("the drift is %+v", status.Drift)
		}
		return err
	})
}

func TestAKeptDrainLastsUntilUndrain(t *testing.T) {
	for name, asked := range map[string]int{"at the node": distantNeighbour, "at another node": distantClient} {
		t.Run(name, func(t *testing.T) {
			withTraffic(t, 1, distantRegions(64), func(tr *traffic) {
				tr.applyFirstTable()
				tr.pass(warmUp)
				client, drained := tr.adminClient(asked), tr.machines[distantNeighbour]
				if node, err := client.DrainNodeAndKeep(tr.t.Context(), drained.name); err != nil || !node.DrainKept {
					tr.log.fail("the drain returns %+v and the error %v", node, err)
				}
				tr.restart(distantNeighbour)
				for range 100 {
					l := &lookup{server: distantWriter, name: dnsZone + "."}
					time.Sleep(100 * time.Millisecond)
					if err := tr.resolve(l); err != nil || slices.Contains(l.nodes, distantNeighbour) {
						tr.broken("dns", l, "the node is drained")
					}
				}
				tr.awaitState(distantNeighbour, api.StateDraining)
				if node, err := client.DrainNode(tr.t.Context(), drained.name); err != nil || !node.DrainKept {
					tr.log.fail("a plain drain returns %+v and the error %v", node, err)
				}
				if node, err := client.UndrainNode(tr.t.Context(), drained.name); err != nil || node.DrainKept {
					tr.log.fail("undrain returns %+v and the error %v", node, err)
				}
				if node, err := client.DrainNode(tr.t.Context(), drained.name); err != nil || node.DrainKept {
					tr.log.fail("a later drain returns %+v and the error %v", node, err)
				}
				tr.restart(distantNeighbour)
				tr.awaitState(distantNeighbour, api.StateServing)
			})
		})
	}
}

func TestRestartedNodesRememberAFailedRegion(t *testing.T) {
	withTraffic(t, 1, distantRegions(64), func(tr *traffic) {
		tr.applyFirstTable()
		tr.pass(warmUp)
		tr.awaitUnknown(distantWriter)
		tr.crash(tr.machines[distantClient], true)
		tr.crash(tr.machines[distantNeighbour], false)
		tr.restart(distantWriter)
		tr.awaitUnknown(distantWriter, "n1", "n3")
		tr.start(tr.machines[distantNeighbour])
		tr.awaitUnknown(distantWriter, "n1")
		tr.awaitRcode(time.Minute, distantWriter, "typo", dns.TypeA, dns.RcodeNameError)
		tr.awaitRcode(time.Second, distantWriter, "ap", dns.TypeA, dns.RcodeSuccess)
	})
}

func TestARestartedNodeStopsWaitingForANodeThatIsRemoved(t *testing.T) {
	withTraffic(t, 1, distantRegions(64), func(tr *traffic) {
		tr.applyFirstTable()
		tr.pass(warmUp)
		tr.crash(tr.machines[distantClient], true)
		tr.pass(time.Minute)
		tr.restart(distantWriter)
		tr.awaitUnknown(distantWriter, "n1")
		if _, err := tr.machines[distantWriter].process.node.FailedMembers().Remove("n1"); err != nil {
			tr.log.fail("the node is not removed: %v", err)
		}
		tr.awaitUnknown(distantWriter)
	})
}

func TestANameServerThatMayHaveMissedAChallengeDoesNotDenyIt(t *testing.T) {
	withTraffic(t, 1, distantRegions(64), func(tr *traffic) {
		expect := func(limit time.Duration, server, rcode int) {
			tr.awaitRcode(limit, server, "_acme-challenge", dns.TypeTXT, rcode)
		}
		tr.applyFirstTable()
		expect(20*time.Second, distantClient, dns.RcodeSuccess)
		tr.change(func(t *truth) { t.isolated[distantClient] = true })
		expect(15*time.Second, distantClient, dns.RcodeServerFailure)
		tr.pass(2 * time.Minute)
		expect(time.Second, distantClient, dns.RcodeServerFailure)
		expect(time.Second, distantWriter, dns.RcodeSuccess)
		tr.change(func(t *truth) { t.isolated[distantClient] = false })
		expect(2*time.Minute, distantClient, dns.RcodeSuccess)
		tr.restart(distantWriter)
		tr.pass(2 * time.Second)
		expect(time.Second, distantWriter, dns.RcodeServerFailure)
		expect(20*time.Second, distantWriter, dns.RcodeSuccess)
	})
}

// A starting node hears from the regions in a random order. Here eu is certain to be the last, because it starts later.
func TestAStartingNodeUsesThePreferredRegionAsSoonAsItHearsFromIt(t *testing.T) {
	withIncident(t, incidentSettings{}, func(o *incident) {
		client, gateway := o.machines[regionAP], o.machines[regionEU]
		o.stop(client)
		o.stop(gateway)
		o.start(client)
		time.Sleep(warmUp)
		o.start(gateway)
		time.Sleep(warmUp)
		began := time.Now()
		o.load(10, 5*time.Second, regionAP)
		o.expect(1, began, "are at home", o.isAtHome)
	})
}
