package failover

import (
	"slices"
	"strings"
)

// NodeReport is what one live node of a region reports on an endpoint.
type NodeReport struct {
	ID     string
	Check  CheckVerdict
	Open   bool   // its breaker for the endpoint is not closed
	Silent bool   // no report for two check intervals
	Reason string // why its breaker opened, or else why its checks fail
}

// cannotConnect reports whether the node's breaker is open for failed connections. The reason of a breaker begins with
// the Kind that opened it. Nodes of every release read that word from gossip, so it is a wire format and must not change.
func (r NodeReport) cannotConnect() bool {
	return r.Open && strings.HasPrefix(r.Reason, ConnectFailed.String())
}

// Decision is the joint verdict of a region's nodes on an endpoint.
type Decision struct {
	Peers  bool   // unusable, because breakers of several nodes are open
	Checks bool   // unusable, because health checks fail
	Reason string // for people; empty if the endpoint is usable

	// Reached is set with Peers if timeouts or resets have opened all those breakers. The endpoint accepts
	// connections, so it remains a last resort. It is also set if the deciding node has yet to try the endpoint.
	Reached bool
}

// Out reports whether the endpoint gets no requests.
func (d Decision) Out() bool { return d.Peers || d.Checks }

// Decide combines the reports of a region's nodes on an endpoint. checkers is the
// result of Checkers; self is the deciding node, which may be in another region.
//
// Open breakers rule out the endpoint for the whole region if two nodes have one, or
// the only node does. If just one of several nodes has, its own network path may be at
// fault, so only that node stops using the endpoint. A node whose own breaker is open
// is not bound by the others, because some node must probe. neverAnswered says that
// self has had no response of the endpoint since it started, so that its closed breaker
// does not count as a vote for it. The endpoint then remains a last resort, because self
// may never get to vote otherwise. Against failed connections, its own passed health
// check counts as a response.
//
// Health checks rule out the endpoint if two checkers report a failure, or the only one
// that reports does.
func Decide(self string, neverAnswered bool, reports []NodeReport, checkers []string) Decision {
	var d Decision
	cannotConnect := slices.ContainsFunc(reports, NodeReport.cannotConnect)
	passesOwnCheck := slices.ContainsFunc(reports, func(w NodeReport) bool {
		return w.ID == self && w.Check == CheckUp
	})
	if reason, out := breakersOpen(self, neverAnswered && (!cannotConnect || !passesOwnCheck), reports); out {
		_, isCertain := breakersOpen(self, false, reports)
		d.Peers = true
		d.Reason = reason
		d.Reached = !cannotConnect || !isCertain
	}
	if reason, out := checksFailed(reports, checkers); out {
		d.Checks = true
		d.Reason = reason
	}
	return d
}

func breakersOpen(self string, neverAnswered bool, reports []NodeReport) (reason string, out bool) {
	open := 0
	voters := 0
	for _, w := range reports {
		switch {
		case w.ID == self && w.Open:
			return "", false
		case w.ID == self && neverAnswered:
			continue
		case w.Open:
			open++
			reason = Reason{Source: ByBreaker, Node: w.ID, Failure: w.Reason}.String()
		}
		voters++
	}
	return reason, open > 0 && open >= min(2, voters)
}

func checksFailed(reports []NodeReport, checkers []string) (reason string, out bool) {
	down := 0
	reporting := 0
	for _, w := range reports {
		if w.Silent || !slices.Contains(checkers, w.ID) {
			continue
		}
		reporting++
		if w.Check == CheckDown {
			down++
			reason = Reason{Source: ByCheck, Node: w.ID, Failure: w.Reason}.String()
		}
	}
	return reason, down > 0 && down >= min(2, reporting)
}
