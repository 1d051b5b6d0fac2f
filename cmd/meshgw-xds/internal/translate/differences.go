package translate

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// Difference is a setting of the route table that gRPC clients do not apply as nodes do.
type Difference struct {
	Object  string // such as upstream/orders
	Setting string // its key in the route file
	Effect  string // what clients do instead
}

// DifferenceMessage is the message of the log line about a Difference.
const DifferenceMessage = "gRPC clients do not apply a setting as nodes do"

const (
	ignored         = "clients ignore it"
	noEjection      = "clients ignore it, because they would count every status other than OK as a failure: use health_check"
	noTimeouts      = "clients ignore it: set a deadline on each call"
	maxClientTries  = 5 // gRFC A44
	hashesByChannel = "clients cannot hash by it, and send all calls of a channel to one endpoint"
)

// unmappedStatuses are the conditions of retries.on that a client does not see as UNAVAILABLE.
const unmappedStatuses = routetable.Retry409 | routetable.Retry500 | routetable.RetryOther5xx

// differences collects the differences of one object.
type differences struct {
	object string
	all    []Difference
}

func (d *differences) add(setting, effect string) {
	d.all = append(d.all, Difference{d.object, setting, effect})
}

// addOthers reports each key that is set in settings and is not in handled. A key that is added to
// route files is therefore reported until it is translated.
func (d *differences) addOthers(prefix string, settings any, handled ...string) {
	var keys map[string]json.RawMessage
	if data, err := json.Marshal(settings); err != nil || json.Unmarshal(data, &keys) != nil {
		return // a short form, such as an endpoint that is only a URL
	}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		switch {
		case slices.Contains(handled, key):
		case key == "circuit_breaker" || key == "outlier":
			d.add(prefix+key, noEjection)
		case key == "timeouts":
			d.add(prefix+key, noTimeouts)
		case !slices.Contains(d.all, Difference{d.object, prefix + key, ignored}):
			d.add(prefix+key, ignored)
		}
	}
}

// Differences returns the settings of an upstream that clients do not apply as nodes do.
func Differences(s *routetable.CompiledUpstream) []Difference {
	d := differences{object: "upstream/" + s.Name}
	d.addOthers("", s.Spec,
		"name", "protocol", "endpoints", "balance", "failover", "health_check", "retries", "ignore_warnings")
	for _, e := range s.Spec.Endpoints {
		d.addOthers("endpoints.", e, "url", "region", "weight", "backup", "check_port", "skip_check")
	}
	if slices.ContainsFunc(s.Endpoints, func(a routetable.Address) bool { return a.TLS }) {
		d.add("endpoints", "https does not turn on TLS at clients: give their channels TLS credentials")
	}
	if s.Spec.Failover != nil && s.Spec.Failover.Via == "mesh" {
		d.add("failover.via", "clients connect directly to the endpoints of other regions")
	}
	if f := s.Spec.Failover; f != nil && f.ErrorPercent != nil && *f.ErrorPercent > 0 {
		d.add("failover.error_percent", ignored)
	}
	d.addBalance(s)
	d.addRetries(s, s.Spec.Retries, nil)
	return d.all
}

func (d *differences) addBalance(s *routetable.CompiledUpstream) {
	d.addOthers("balance.", s.Spec.Balance, "policy", "hash")
	switch s.Balance {
	case routetable.EWMA:
		d.add("balance.policy", "clients use least_request instead")
	case routetable.Random:
		d.add("balance.policy", "clients use round_robin instead")
	case routetable.ConsistentHash:
		hashesOther := s.Hash.Cookie != "" || s.Hash.Path || s.Hash.Query != "" || s.Hash.Claim != ""
		if hashesOther || isInvisible(s.Hash.Header) {
			d.add("balance.hash", hashesByChannel)
		}
		d.addOthers("balance.hash.", s.Spec.Balance.Hash, "header", "client_ip", "cookie", "path", "query", "claim")
	case routetable.LeastRequest, routetable.RoundRobin:
	}
}

// addRetries reports on written, the retries of the object. ofRoute is nil for an upstream.
func (d *differences) addRetries(s *routetable.CompiledUpstream, written, ofRoute *routetable.Retries) {
	if written == nil {
		return
	}
	d.addOthers("retries.", written, "attempts", "on")
	switch attempts := clientAttempts(s, ofRoute); {
	case attempts > maxClientTries:
		d.add("retries.attempts", "clients make at most 5 attempts")
		fallthrough
	case attempts > 1:
		d.add(
			"retries",
			"clients retry every call that ends with UNAVAILABLE, even if a server has begun to process it",
		)
	case written.On != nil && s.RetryPolicy(ofRoute).Attempts > 1:
		d.add("retries.on", "without reset, clients retry only calls that were never sent")
		return
	}
	if policy := s.RetryPolicy(ofRoute); written.On != nil && policy.Attempts > 1 && policy.On&unmappedStatuses != 0 {
		d.add("retries.on", "clients retry no status but UNAVAILABLE")
	}
}

// routeDifferences returns the differences of a route that clients follow.
func routeDifferences(r *routetable.CompiledRoute) []Difference {
	d := differences{object: "route/" + r.Name}
	d.addOthers("", r.Spec, routetable.RouteKeyNames(routetable.GRPCApplies)...)
	for _, share := range r.Spec.Split {
		d.addOthers("split.", share, "upstream", "weight")
	}
	first := r.Targets[0].Upstream
	d.addRetries(first, r.Spec.Retries, r.Spec.Retries)
	for _, t := range r.Targets {
		if clientAttempts(t.Upstream, r.Spec.Retries) > routeAttempts(r) {
			d.add("split", "clients have one retry policy for a route, so "+t.Upstream.Name+" gets fewer attempts")
		}
		if t.Upstream.Balance == routetable.ConsistentHash && t.Upstream.Hash != firstHashed(r).Hash {
			d.add(
				"split",
				"clients have one hash for a route, so "+t.Upstream.Name+" gets that of "+firstHashed(r).Name,
			)
		}
	}
	return d.all
}

// matchDifferences reports the conditions of a match that never hold at clients.
func matchDifferences(c *candidate) []Difference {
	d := differences{object: "route/" + c.rule.Name}
	for _, h := range headers(c.match) {
		if isInvisible(h.Name) {
			d.add(
				"match.headers",
				"clients cannot see the header "+h.Name+" when they choose a route, so no call matches",
			)
		}
	}
	return d.all
}

// isInvisible reports whether a header is hidden from routing in a client, which sees only the text
// metadata of the application (gRFC A28).
func isInvisible(header string) bool {
	header = strings.ToLower(header)
	invisible := []string{"host", "user-agent", "te", "grpc-timeout", "grpc-encoding", "grpc-accept-encoding"}
	return strings.HasSuffix(header, "-bin") || slices.Contains(invisible, header)
}
