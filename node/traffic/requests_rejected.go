package traffic

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/telemetry"
)

const (
	rejectedWindow = time.Minute
	maxRejected    = 10 // clients of one limit
)

// AddRejected adds the clients that each limit has rejected most often on this node. asked is the key of
// GET /v1/limits. Unless it selects a whole limit, only the clients that it names are added.
func (l RequestLister) AddRejected(limits []api.LimitUse, asked string) {
	if !slices.ContainsFunc(limits, func(limit api.LimitUse) bool { return limit.Refused > 0 }) {
		return
	}
	byLimit := l.rejected()
	for i := range limits {
		limit := &limits[i]
		clients := byLimit[limit.Name]
		if asked != "" && asked != limit.Name && !strings.HasPrefix(limit.Name, asked+"@") {
			clients = slices.DeleteFunc(clients, func(c api.RejectedClient) bool {
				return asked != c.Subject() && asked != c.Tenant && asked != c.ClientIP
			})
		}
		limit.Rejected = MostRejected(clients)
	}
}

// rejected counts the recent rejections by limit and client.
func (l RequestLister) rejected() map[string][]api.RejectedClient {
	type key struct {
		limit, tenant string
		client        netip.Addr
	}
	now := l.Now()
	seconds := min(rejectedWindow.Seconds(), l.covered(now, l.Ring.Horizon().Notable))
	counts := map[key]int{}
	l.Ring.EachNotable(now.Add(-time.Duration(seconds*float64(time.Second))), func(s *telemetry.Summary) {
		switch {
		case len(s.Limit) == 0:
		case len(s.Tenant) > 0:
			counts[key{limit: string(s.Limit), tenant: string(s.Tenant)}]++
		default:
			counts[key{limit: string(s.Limit), client: s.Client}]++
		}
	})
	byLimit := map[string][]api.RejectedClient{}
	for k, n := range counts {
		c := api.RejectedClient{Tenant: k.tenant, Requests: n, RPS: float64(n) / max(seconds, 0.1)}
		if k.tenant == "" {
			c.ClientIP = k.client.String()
		}
		byLimit[k.limit] = append(byLimit[k.limit], c)
	}
	return byLimit
}

// MostRejected adds up the entries of each client, and returns the clients with the highest rates.
func MostRejected(clients []api.RejectedClient) []api.RejectedClient {
	sums := map[string]api.RejectedClient{}
	for _, c := range clients {
		sum := sums[c.Subject()]
		c.Requests += sum.Requests
		c.RPS += sum.RPS
		sums[c.Subject()] = c
	}
	all := slices.SortedFunc(maps.Values(sums), func(a, b api.RejectedClient) int {
		return cmp.Or(
			cmp.Compare(b.RPS, a.RPS),
			cmp.Compare(a.Tenant, b.Tenant),
			cmp.Compare(a.ClientIP, b.ClientIP),
		)
	})
	return all[:min(len(all), maxRejected)]
}
