package status

import (
	"cmp"
	"context"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
	"github.com/meshgw/meshgw/node/members"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/members/roster"
)

// FactsService is called by other nodes: it returns the doctor.Facts of this node.
const FactsService = "facts"

// Facts returns the answer of FactsService, which is sent as JSON.
func (rep *Reporter) Facts() any {
	sent := rep.withFields0100(rep.facts())
	sent.Clock = rep.Self.Now().UTC() // again, because the old fields take time
	return sent
}

// Doctor collects the facts of all nodes and returns a diagnosis.
func (rep *Reporter) Doctor(ctx context.Context) api.Diagnosis {
	now := rep.Self.Now().UTC()
	round := survey(rep.Members, rep.Caller.CallSupported(ctx, FactsService, nil))
	round.Node = rep.Self.Config.Node.Name
	round.Now = now
	round.Envoys = rep.Envoys.List(ctx).Envoys
	return doctor.Diagnose(round)
}

// survey sorts the results of FactsService, and adds what gossip knows about the nodes whose facts are missing.
func survey(m *members.List, results []calls.Result) (round doctor.Survey) {
	answers, unanswered := calls.Decode[sentFacts](results)
	for _, a := range answers {
		// Another node can answer, for example at a loopback address, which every machine has.
		if a.Value.Node != a.Node {
			reason := a.Value.Node + " answers at its address"
			unanswered = append(unanswered, api.Unanswered{Node: a.Node, Reason: reason})
			continue
		}
		report := doctor.NodeReport{Facts: a.Value.current(), Asked: a.Sent, Answered: a.Received}
		round.Answers = append(round.Answers, report)
	}
	slices.SortFunc(unanswered, func(a, b api.Unanswered) int { return cmp.Compare(a.Node, b.Node) })
	tooOld := members.Before(roster.OldestCapability, m.All())
	for _, u := range unanswered {
		info := m.Find(u.Node)
		if slices.Contains(tooOld, u.Node) {
			round.Unsupported = append(round.Unsupported, doctor.UnsupportedNode{
				Name:   u.Node,
				Reason: members.UnsupportedError{Build: info.Report.Build}.Error(),
			})
			continue
		}
		round.Silent = append(round.Silent, doctor.Unreachable{
			Name:        u.Node,
			Reason:      u.Reason,
			Code:        u.Code,
			Region:      cmp.Or(info.Report.Region, info.Member.Region),
			Status:      info.Member.Status,
			Descriptors: info.Report.Load.Descriptors,
		})
	}
	return round
}
