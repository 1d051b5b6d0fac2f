package main

import (
	"cmp"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/node/status"
)

// trouble is what is wrong with a member, an upstream or an endpoint. Lower values are worse.
type trouble int

const (
	outOfService trouble = iota
	rejecting
	failingRegion
	failingRequests
	impaired
	noTrouble
)

// worstFirst returns a sorted copy of items. Items with the same trouble keep their order.
func worstFirst[T any](items []T, troubleOf func(T) trouble) []T {
	return slices.SortedStableFunc(slices.Values(items), func(a, b T) int {
		return cmp.Compare(troubleOf(a), troubleOf(b))
	})
}

func memberTrouble(n api.MeshNode) trouble {
	switch {
	case n.Status == api.MemberFailed:
		return outOfService
	case n.Status != api.MemberAlive:
		return noTrouble // it has left on purpose
	case n.Node.State == api.StateShedding:
		return rejecting
	case n.Node.State == api.StateDraining, n.Node.State == api.StateStarting:
		return impaired
	}
	return noTrouble
}

// rankOf returns the trouble that a node reports for an upstream or an endpoint.
func rankOf(reported string) trouble {
	switch reported {
	case api.TroubleOutOfService:
		return outOfService
	case api.TroubleRejecting:
		return rejecting
	case api.TroubleFailingRegion:
		return failingRegion
	case api.TroubleFailing, troubleHanging:
		return failingRequests
	case api.TroubleImpaired:
		return impaired
	}
	return noTrouble
}

func endpointTrouble(e api.Endpoint) trouble { return rankOf(e.Trouble) }
func upstreamTrouble(u api.Upstream) trouble { return rankOf(u.Trouble) }

// addMissingTrouble fills in the trouble that a node of 0.10.0 does not report.
func addMissingTrouble(upstreams []api.Upstream) {
	for i := range upstreams {
		if upstreams[i].Trouble == "" {
			status.MarkTrouble(&upstreams[i])
		}
	}
}

// troubleHanging is the trouble of an endpoint at which requests hang. Only addTrafficTrouble sets it.
const troubleHanging = "hanging"

// addTrafficTrouble marks the endpoints that are in service although the requests of the mesh fail or hang there, as
// the status page does.
func addTrafficTrouble(upstreams []api.Upstream, traffic api.EndpointTraffic) {
	addMissingTrouble(upstreams)
	troubles := map[[3]string]string{}
	for _, e := range traffic.Endpoints {
		var requests trend.Tally
		requests[trend.All] = uint64(math.Round(e.RPS * traffic.Seconds))
		requests[trend.Failed] = uint64(math.Round(e.Errors * traffic.Seconds))
		switch key := [3]string{e.Upstream, e.URL, e.Region}; {
		case e.Hanging > 0:
			troubles[key] = troubleHanging
		case requests.IsFailing():
			troubles[key] = api.TroubleFailing
		}
	}
	for i := range upstreams {
		u := &upstreams[i]
		for j := range u.Endpoints {
			e := &u.Endpoints[j]
			found := troubles[[3]string{u.Name, e.URL, e.Region}]
			if found == "" || !e.Healthy || e.Weight == 0 {
				continue
			}
			e.Trouble = found
			if upstreamTrouble(*u) > failingRequests {
				u.Trouble = api.TroubleFailing
			}
		}
	}
}

// addFailingRegions marks the endpoints of the regions that other nodes have found failing. A node judges only the
// regions to which it sends requests.
func addFailingRegions(upstreams []api.Upstream, d api.Diagnosis) {
	failing := map[[2]string]bool{}
	for _, check := range d.Checks {
		for _, f := range check.Findings {
			if f.Code == "region_failing" {
				failing[[2]string{f.Upstream, f.Region}] = true
			}
		}
	}
	for i := range upstreams {
		u := &upstreams[i]
		for j := range u.Endpoints {
			if e := &u.Endpoints[j]; failing[[2]string{u.Name, e.Region}] && e.Healthy && e.Weight > 0 {
				e.Trouble = cmp.Or(e.Trouble, api.TroubleFailing)
				if upstreamTrouble(*u) > failingRequests {
					u.Trouble = api.TroubleFailing
				}
			}
		}
	}
}

// printNodeProblems prints what is wrong with the node itself.
func printNodeProblems(w io.Writer, s api.Status) {
	if s.Incomplete {
		printf(w, "INCOMPLETE\tthis node has not received all data of its mesh yet\n")
	}
	if s.Isolated {
		printf(w, "ISOLATED\tthis node reaches less than half of the mesh; data about other nodes may be outdated\n")
	}
	for _, p := range s.Problems {
		printf(w, "PROBLEM\t%s\n", p)
	}
	if len(s.RestartFor) > 0 {
		printf(w, "RESTART\tneeded to use the new settings: %s\n", strings.Join(s.RestartFor, ", "))
	}
	for _, p := range s.Routes.Pending {
		printf(w, "PROBLEM\t%s\n", p.Text())
	}
}

func printMemberTrouble(w io.Writer, members []api.MeshNode) {
	names := map[trouble][]string{}
	for _, n := range members {
		kind := memberTrouble(n)
		names[kind] = append(names[kind], n.Node.Name)
	}
	printTrouble(w, "failed member", "", names[outOfService])
	printTrouble(w, "overloaded member", "", names[rejecting])
}

func printUpstreamTrouble(w io.Writer, upstreams []api.Upstream) {
	names := map[trouble][]string{}
	for _, u := range upstreams {
		kind := upstreamTrouble(u)
		names[kind] = append(names[kind], u.Name)
	}
	printTrouble(w, "upstream", " with no endpoint in service", names[outOfService])
	printTrouble(w, "upstream", " with too little capacity", names[rejecting])
	printTrouble(w, "upstream", " with a failing region", names[failingRegion])
	printTrouble(w, "upstream", " with failing or hanging endpoints", names[failingRequests])
	printTrouble(w, "upstream", " with some endpoints out of service", names[impaired])
}

// printTrouble prints one line for all objects with the same trouble, or nothing if names is empty.
func printTrouble(w io.Writer, noun, condition string, names []string) {
	const most = 5 // the tables have the other names
	if len(names) == 0 {
		return
	}
	printf(w, "TROUBLE\t%s%s: %s\n", prose.Count(len(names), noun), condition, prose.List(names, most))
}
