package routetrends

import (
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/internal/telemetry/trend"
)

// clientSample is the number of records in which clients are counted.
const clientSample = 200

// countBlocked samples the denied and the admitted clients of a route, or of all requests if route is empty.
func (r Reporter) countBlocked(route string, since time.Time) trend.Blocked {
	sample := func(isDenied bool) []telemetry.Record {
		return r.Requests.Search(since, clientSample, func(s *telemetry.Summary) bool {
			isCovered := !s.Forwarded && (route == "" || string(s.Route) == route)
			return isCovered && (string(s.Error) == problem.Denied.String()) == isDenied
		})
	}
	denied := sample(true)
	return trend.Blocked{
		Requests: len(denied),
		Clients:  countClients(denied),
		Admitted: countClients(sample(false)),
	}
}

func countClients(records []telemetry.Record) int {
	clients := map[netip.Addr]bool{}
	for i := range records {
		clients[records[i].Client] = true
	}
	return len(clients)
}
