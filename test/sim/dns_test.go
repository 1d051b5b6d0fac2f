package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/miekg/dns"
)

const (
	dnsPort = "53"
	dnsZone = "gw.example"

	// reportDelay is how long name servers in a healthy mesh may take to learn that a node has started or is stopping.
	reportDelay = 3 * time.Second
)

// A lookup is a query for addresses at one node, with its response.
type lookup struct {
	server       int // the index of the node
	region       int // the region from which the answer starts
	name         string
	began, ended time.Time
	rcode        int
	nodes        []int // the indexes of the nodes in the answer; -1 for an unknown address
	err          error
}

func (l *lookup) String() string {
	var names []string
	for _, node := range l.nodes {
		names = append(names, fmt.Sprintf("n%d", node+1))
	}
	return fmt.Sprintf("the query for %s at n%d got %s %v (error: %v)", l.name, l.server+1, dns.RcodeToString[l.rcode], names, l.err)
}

// dnsRule checks that answers are never empty, that lost nodes leave them, and that a healthy mesh answers with the
// serving nodes of the right region. Every node is a name server.
func dnsRule(tr *traffic, r *rand.Rand) rule {
	return rule{start: func() {
		tr.repeat(r, 250*time.Millisecond, func(r *rand.Rand) {
			server, ok := tr.servingNode(r)
			if !ok {
				return
			}
			l := &lookup{server: server, region: tr.shape.nodes[server].region, name: dnsZone + "."}
			if r.IntN(2) == 0 {
				l.region = r.IntN(len(tr.shape.regions))
				l.name = tr.shape.regions[l.region] + "." + l.name
			}
			l.began = time.Now()
			l.err = tr.resolve(l)
			l.ended = time.Now()
			tr.judgeLookup(l)
		})
	}}
}

// resolve asks over TCP, so that a lost datagram is no excuse for a missing answer.
func (tr *traffic) resolve(l *lookup) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	c, err := tr.operator.Dial(ctx, net.JoinHostPort(tr.shape.nodes[l.server].ip, dnsPort))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	response, _, err := new(dns.Client).ExchangeWithConnContext(ctx, new(dns.Msg).SetQuestion(l.name, dns.TypeA), &dns.Conn{Conn: c})
	if err != nil {
		return err
	}
	l.rcode = response.Rcode
	for _, record := range response.Answer {
		l.nodes = append(l.nodes, slices.IndexFunc(tr.shape.nodes, func(p place) bool { return p.ip == record.(*dns.A).A.String() }))
	}
	return nil
}

func (tr *traffic) judgeLookup(l *lookup) {
	serves := func(t *truth) bool { return t.nodes[l.server] == nodeServing }
	hasServed := tr.model.always(l.began.Add(-time.Second), l.ended, serves)
	isHealthy := tr.wasHealthy(l.began.Add(-reportDelay), l.ended)
	if tr.judges("dns: region", l.began, when(!tr.model.always(l.began.Add(-reportDelay), l.ended, serves), notServing), when(!isHealthy, recentFault)) {
		tr.judgeHealthyLookup(l)
	}
	if !tr.judges("dns", l.began, when(!hasServed, notServing)) {
		return
	}
	if len(l.nodes) == 0 {
		// A node that has started during a fault may never have heard of another region.
		mayNotKnow := l.region != tr.shape.nodes[l.server].region && !tr.model.always(time.Time{}, l.ended, serves) && !tr.wasHealthy(l.began, l.ended)
		if l.err != nil || !mayNotKnow {
			tr.broken("dns", l, "an answer is never empty")
		}
		return
	}
	for _, node := range l.nodes {
		if node < 0 || tr.isKnownToBeLost(l, node) {
			tr.broken("dns", l, "n%d has not been serving for longer than the detection time", node+1)
		}
	}
}

// isKnownToBeLost reports whether a node has been down or unreachable for so long that gossip must have marked it as
// failed. Gossip takes longer if datagrams are lost, or if the name server reaches at most half of the nodes.
func (tr *traffic) isKnownToBeLost(l *lookup, node int) bool {
	detection := map[string]time.Duration{"lan": 20 * time.Second, "wan": 45 * time.Second}[tr.shape.profile]
	return node != l.server && tr.model.always(l.began.Add(-detection), l.ended, func(t *truth) bool {
		side := t.sideOf(l.server)
		isLost := !slices.Contains(side, node)
		answering := slices.DeleteFunc(side, func(other int) bool { return t.nodes[other] == nodePaused })
		return isLost && t.nodes[l.server] == nodeServing && 2*len(answering) > len(t.nodes) && t.loss == 0 && t.lateness == 0
	})
}

// judgeHealthyLookup checks that an answer has only serving nodes, and as many from its region as it can have.
func (tr *traffic) judgeHealthyLookup(l *lookup) {
	always := func(holds func(*truth) bool) bool { return tr.model.always(l.began.Add(-reportDelay), l.ended, holds) }
	serving, answered := 0, 0
	for node, at := range tr.shape.nodes {
		isAnswered := slices.Contains(l.nodes, node)
		if isAnswered && always(func(t *truth) bool { return t.nodes[node] == nodeStopping || t.nodes[node] == nodeStopped }) {
			tr.broken("dns: region", l, "n%d is stopping or has stopped", node+1)
		}
		if at.region != l.region {
			continue
		}
		if isAnswered {
			answered++
		}
		if always(func(t *truth) bool { return t.nodes[node] == nodeServing }) {
			serving++
		}
	}
	if answered < min(serving, 4) || len(l.nodes) > 4 || (serving > 0 && answered < len(l.nodes)) {
		tr.broken("dns: region", l, "the region %s has %d serving nodes", tr.shape.regions[l.region], serving)
	}
}
