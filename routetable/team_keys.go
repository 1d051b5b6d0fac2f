package routetable

import "reflect"

// TeamUse says whether a team may set a key. A key without a value is refused, and a test fails for it.
type TeamUse uint8

const (
	// TeamSets means that a team may set the key. If the key can name another object, a file, a secret or an address, or
	// can affect other requests than those of the route, team_rules.go must check its value.
	TeamSets TeamUse = iota + 1
	// AreaSets means that operators set the key in the team's area.
	AreaSets
	// OperatorSets means that only the objects of operators and controllers can have the key.
	OperatorSets
)

// upstreamKeys and limitKeys are the column RouteKey.Team for the keys of upstreams and limits.
var (
	upstreamKeys = map[string]TeamUse{
		"name":            TeamSets,
		"team":            TeamSets,
		"ignore_warnings": TeamSets,
		"protocol":        TeamSets,
		"endpoints":       TeamSets,
		"balance":         TeamSets,
		"failover":        TeamSets,
		"health_check":    TeamSets,
		"tls":             TeamSets,
		"circuit_breaker": TeamSets,
		"outlier":         TeamSets,
		"timeouts":        TeamSets,
		"retries":         TeamSets,
		"max_connections": TeamSets,
		"max_pending":     TeamSets,
		"on_demand":       TeamSets,
		"host_header":     TeamSets,
		"credentials":     TeamSets,
		"keepalive":       TeamSets,
		"proxy_protocol":  OperatorSets,
		"tcp_keepalive":   OperatorSets,
	}
	limitKeys = map[string]TeamUse{
		"name":                  TeamSets,
		"team":                  TeamSets,
		"ignore_warnings":       TeamSets,
		"rate":                  TeamSets,
		"burst":                 TeamSets,
		"key":                   TeamSets,
		"concurrency":           TeamSets,
		"scope":                 TeamSets,
		"wait":                  TeamSets,
		"when_isolated":         TeamSets,
		"x_ratelimit_headers":   TeamSets,
		"shadow":                TeamSets,
		"cost":                  TeamSets,
		"weights":               TeamSets,
		"reserve_max_tokens":    TeamSets,
		"reserve_output_tokens": TeamSets,
		"include_usage":         TeamSets,
		"tenant_rates":          TeamSets,
		"plan_rates":            TeamSets,
		"count":                 TeamSets,
		"descriptor":            OperatorSets,
		"credits":               OperatorSets,
		"plan_overage":          OperatorSets,
	}
)

// TeamUseOf says whether a team may set a top-level key of a route, an upstream or a limit. It returns zero for a key
// that nobody has classified.
func TeamUseOf(kind, key string) TeamUse {
	switch kind {
	case KindUpstream:
		return upstreamKeys[key]
	case KindLimit:
		return limitKeys[key]
	case KindRoute:
		for _, subject := range KeySubjects {
			for _, row := range subject.Keys {
				if row.Name == key {
					return row.Team
				}
			}
		}
	}
	return 0
}

// refusedKey is a field that a team's object must not have.
type refusedKey struct {
	name  string
	index int
	use   TeamUse
}

var (
	refusedRouteKeys    = refusedKeysOf[Route](KindRoute)
	refusedUpstreamKeys = refusedKeysOf[Upstream](KindUpstream)
	refusedLimitKeys    = refusedKeysOf[Limit](KindLimit)
)

func refusedKeysOf[T any](kind string) (keys []refusedKey) {
	for field := range reflect.TypeFor[T]().Fields() {
		name := keyOfField(field)
		if use := TeamUseOf(kind, name); use != TeamSets {
			keys = append(keys, refusedKey{name, field.Index[0], use})
		}
	}
	return keys
}
