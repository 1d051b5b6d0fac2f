package sim

import (
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/routetable"
)

// This file has what the rules about limits share: their routes, their service, and how they spread requests.

// addLimit adds a limit, and a route of the same name that applies it. Without an upstream, the route responds
// by itself.
func addLimit(spec *routetable.Spec, l routetable.Limit, upstream string) {
	route := routetable.Route{Name: l.Name, Match: []routetable.Match{{Path: "/" + l.Name}}, Limits: []string{l.Name}, Upstream: upstream}
	if upstream == "" {
		route.Respond = &routetable.Respond{Status: http.StatusOK}
	} else {
		route.Timeouts = &routetable.Timeouts{Request: new(routetable.Duration(time.Hour))}
	}
	spec.Limits = append(spec.Limits, l)
	spec.Routes = append(spec.Routes, route)
}

// addReliableService adds an upstream whose only endpoint never fails and is next to every node. serve starts it.
func (tr *traffic) addReliableService(spec *routetable.Spec, name, ip string) (serve func(http.HandlerFunc)) {
	spec.Upstreams = append(spec.Upstreams, routetable.Upstream{Name: name, Endpoints: []routetable.Endpoint{{URL: "http://" + ip + ":80"}}})
	return func(handler http.HandlerFunc) {
		host := tr.net.Host(ip)
		l, err := host.ListenStream(net.JoinHostPort(ip, "80"))
		if err != nil {
			tr.t.Fatal(err)
		}
		server := &http.Server{Handler: handler, ReadHeaderTimeout: time.Hour}
		tr.goroutines.Go(func() { _ = server.Serve(l) })
		tr.goroutines.Go(func() {
			<-tr.done
			time.Sleep(5 * time.Second) // the last requests end
			_ = server.Close()
			host.Kill()
		})
	}
}

// A spread chooses the nodes for a tenant's requests. Every few seconds it changes between all nodes and one node.
type spread struct {
	seed uint64
}

func (s spread) node(tr *traffic, r *rand.Rand) (node int, ok bool) {
	phase := rand.New(rand.NewPCG(s.seed, uint64(time.Now().Unix()/3)))
	if phase.IntN(3) == 0 {
		return tr.servingNode(r)
	}
	return tr.servingNode(phase)
}

// recoveryTime is how long after the end of a fault the mesh may still take some nodes for failed.
const recoveryTime = 45 * time.Second

// wasHealthy reports whether the mesh had no fault from one time to another, and had recovered from earlier faults.
func (tr *traffic) wasHealthy(from, to time.Time) bool {
	return tr.model.always(from.Add(-recoveryTime), to, (*truth).isHealthy)
}

// silenceTime is how long the other nodes may take to declare an unreachable node failed.
const silenceTime = 30 * time.Second

// answersMayBeLate reports whether a node may have waited in vain for another node's answer from one time to another.
// That ends when the mesh has declared the unreachable nodes failed, even though the fault lasts.
func (tr *traffic) answersMayBeLate(from, to time.Time) bool {
	if !tr.model.always(from.Add(-2*time.Second), to, (*truth).hasPromptNetwork) {
		return true
	}
	for a := range tr.shape.nodes {
		for b := range a {
			isUndetected := func(t *truth) bool {
				isStarting := t.nodes[a] == nodeStarting || t.nodes[b] == nodeStarting // it may be told that the other is alive
				return !t.exchangeAnswers(a, b) && (isStarting || t.haveGoBetween(a, b))
			}
			if tr.model.ended(from.Add(-silenceTime), to, func(t *truth) bool { return t.exchangeAnswers(a, b) }) ||
				slices.ContainsFunc(tr.model.between(from.Add(-silenceTime), to), isUndetected) {
				return true
			}
		}
	}
	return false
}

// hasRestartedAlone reports whether a node has been cut off from all other nodes since it last started. Nobody could
// tell it which slots are in use.
func (tr *traffic) hasRestartedAlone(node int) bool {
	for _, t := range slices.Backward(tr.model.between(time.Time{}, time.Now())) {
		for other, state := range t.nodes {
			if other != node && state != nodeStopped && t.exchangeAnswers(node, other) {
				return false
			}
		}
		if t.nodes[node] == nodeStarting {
			return !t.isHealthy()
		}
	}
	return false
}

// exchangeAnswers reports whether no fault keeps two nodes from answering each other.
func (t *truth) exchangeAnswers(a, b int) bool {
	isSilent := func(node int) bool { return t.nodes[node] == nodeCrashed || t.nodes[node] == nodePaused }
	return t.nodesConnected(a, b) && !isSilent(a) && !isSilent(b)
}

// haveGoBetween reports whether a third node reaches both nodes, so that neither declares the other failed.
func (t *truth) haveGoBetween(a, b int) bool {
	for c, state := range t.nodes {
		if state != nodeStopped && t.exchangeAnswers(a, c) && t.exchangeAnswers(c, b) {
			return true
		}
	}
	return false
}

func per(n int, period time.Duration) *routetable.Rate {
	return &routetable.Rate{N: int64(n), Per: period}
}
