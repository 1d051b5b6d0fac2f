package limits

import (
	"cmp"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/traffic"
)

// A Sum adds up the usage at several nodes. The zero value is ready to use.
type Sum struct {
	all []api.LimitUse
	at  map[string]int // by name
}

// Add adds the usage at a node.
func (s *Sum) Add(node string, limits []api.LimitUse) {
	if s.at == nil {
		s.at = map[string]int{}
		s.all = []api.LimitUse{}
	}
	for _, l := range limits {
		i, known := s.at[l.Name]
		if !known {
			i = len(s.all)
			s.at[l.Name] = i
			s.all = append(s.all, api.LimitUse{Limit: l.Limit, Keys: []api.LimitKey{}})
			s.all[i].Allowed = 0
			s.all[i].Refused = 0
			s.all[i].WouldRefuse = 0
		}
		sum := &s.all[i]
		sum.Allowed += l.Allowed
		sum.Refused += l.Refused
		sum.WouldRefuse += l.WouldRefuse
		sum.Rejected = append(sum.Rejected, l.Rejected...)
		sum.Tracked = max(sum.Tracked, l.Tracked)
		for _, k := range l.Keys {
			isSameCount := func(other api.LimitKey) bool { return other.Key == k.Key && other.Region == k.Region }
			at := slices.IndexFunc(sum.Keys, isSameCount)
			if at < 0 {
				at = len(sum.Keys)
				sum.Keys = append(sum.Keys, api.LimitKey{Key: k.Key, Region: k.Region, Kind: k.Kind, Mode: "normal"})
			}
			addKey(&sum.Keys[at], node, k)
		}
	}
}

// addKey adds the state of a key at node. The users are those that the home knows, and nodes
// that report use which the home does not know yet.
func addKey(sum *api.LimitKey, node string, k api.LimitKey) {
	sum.Of = cmp.Or(sum.Of, k.Of)
	sum.Lease += k.Lease
	sum.Demand += k.Demand
	sum.Admitted += k.Admitted
	sum.Waiting += k.Waiting
	sum.Rate += k.Rate
	sum.Leased = sum.Leased || k.Leased
	if severity(k.Mode) > severity(sum.Mode) {
		sum.Mode = k.Mode
		sum.Why = k.Why + ", at " + node
	}
	if sum.Pool == nil {
		sum.Used = max(sum.Used, k.Used) // other nodes know the use only from the home's records
	}
	if k.Pool != nil {
		sum.Home = k.Home
		sum.Pool = k.Pool
		sum.Used = k.Used
		for _, u := range k.Users {
			user := findUser(sum, u.Node)
			u.Rate = user.Rate // only the node itself measures its rate
			*user = u
		}
	}
	sum.Home = cmp.Or(sum.Home, k.Home)
	if k.Demand == 0 && k.Rate == 0 && !k.Leased {
		return
	}
	u := findUser(sum, node)
	u.Rate = k.Rate
	if u.Demand == 0 && u.Lease == 0 {
		u.Demand = k.Demand
		u.Lease = k.Lease
	}
}

// findUser returns the entry of node among the users of k, and adds it if it is missing.
func findUser(k *api.LimitKey, node string) *api.LimitUser {
	i := slices.IndexFunc(k.Users, func(u api.LimitUser) bool { return u.Node == node })
	if i < 0 {
		i = len(k.Users)
		k.Users = append(k.Users, api.LimitUser{Node: node})
	}
	return &k.Users[i]
}

func severity(mode string) int {
	return slices.Index([]string{"normal", "waiting", "partitioned", "isolated"}, mode)
}

// Limits returns the sum, with the busiest keys and users first.
func (s *Sum) Limits(unanswered []api.Unanswered) []api.LimitUse {
	for i := range s.all {
		l := &s.all[i]
		l.Unanswered = unanswered
		l.Tracked = max(l.Tracked, len(l.Keys))
		l.Keys = busiest(l.Keys)
		l.Rejected = traffic.MostRejected(l.Rejected)
		for _, k := range l.Keys {
			slices.SortFunc(k.Users, func(a, b api.LimitUser) int {
				return cmp.Or(
					cmp.Compare(b.Rate, a.Rate),
					cmp.Compare(b.Demand, a.Demand),
					cmp.Compare(a.Node, b.Node),
				)
			})
		}
	}
	return append([]api.LimitUse{}, s.all...) // the result is never nil
}
