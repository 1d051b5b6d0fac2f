package sim

import (
	"math/rand/v2"
	"net"
	"net/http"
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

func per(n int, period time.Duration) *routetable.Rate {
	return &routetable.Rate{N: int64(n), Per: period}
}
