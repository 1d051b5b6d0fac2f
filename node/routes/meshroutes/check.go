package meshroutes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/node/members/calls"
	"github.com/meshgw/meshgw/node/routes"
)

// CheckService is called by other nodes: see routes.Routes.ServeCheck.
const CheckService = "check-routes"

// CheckMesh asks all nodes whether they could serve the table after Apply. It changes nothing.
func (m checkedRoutes) CheckMesh(ctx context.Context, doc []byte, o api.ApplyOptions) (api.RoutesCheck, error) {
	all := api.RoutesCheck{Nodes: []api.NodeCheck{}}
	question, err := m.CheckRequest(doc, o)
	if err != nil || question == nil {
		return all, err
	}
	return askNodes(ctx, m.callAll, question), nil
}

// askNodes asks all nodes the question of routes.Routes.CheckRequest.
func askNodes(ctx context.Context, callAll calls.Caller, question []byte) (all api.RoutesCheck) {
	for _, r := range callAll(ctx, CheckService, question) {
		all.Nodes = append(all.Nodes, checkOf(r))
	}
	return all
}

// Apply applies a route file. Unless o.Force is set, it first asks all nodes, and changes nothing if
// one of them could not serve all of it.
func (m checkedRoutes) Apply(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	applied, err := m.checkAndApply(ctx, doc, o)
	if isByPerson := o.Source == ""; err == nil && isByPerson && !o.DryRun && m.startup != nil {
		m.startup.Found()
	}
	return applied, err
}

func (m checkedRoutes) checkAndApply(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	if !needsCheck(o) {
		return m.Routes.Apply(ctx, doc, o)
	}
	var c api.RoutesCheck
	applied, err := m.ApplyChecked(ctx, doc, o, func(question []byte) error {
		c = askNodes(ctx, m.callAll, question)
		return refusalOf(c, o)
	})
	if err != nil {
		return api.Applied{}, err
	}
	applied.Warnings = append(applied.Warnings, c.Warnings()...)
	return applied, nil
}

// check asks all nodes about a change, if the options call for that. It returns an error if their answers prevent it.
func (m checkedRoutes) check(ctx context.Context, doc []byte, o api.ApplyOptions) (api.RoutesCheck, error) {
	if !needsCheck(o) {
		return api.RoutesCheck{}, nil
	}
	c, err := m.CheckMesh(ctx, doc, o)
	if err != nil {
		return c, err
	}
	return c, refusalOf(c, o)
}

func needsCheck(o api.ApplyOptions) bool { return o.Strict || (!o.Force && !o.DryRun) }

// refusalOf returns an error if the answers of the nodes prevent a change.
func refusalOf(c api.RoutesCheck, o api.ApplyOptions) error {
	refusal := c.Obstacle()
	if o.Strict {
		refusal = c.Refusal()
	}
	if refusal != nil {
		return refusal
	}
	return nil
}

// obstacle returns why a node could not serve a change of a route file that this node watches.
func obstacle(callAll calls.Caller, question []byte) error {
	if p := askNodes(context.Background(), callAll, question).Obstacle(); p != nil { // calls have a timeout
		return errors.New(p.Errors[0].Detail + moreOf(len(p.Errors)-1))
	}
	return nil
}

func moreOf(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf(", and %d more", n)
}

// checkOf interprets the answer of one node to CheckService.
func checkOf(r calls.Result) api.NodeCheck {
	c := api.NodeCheck{Node: r.Node, Problems: []api.Mistake{}}
	err := r.Err
	if err == nil {
		err = json.Unmarshal(r.Data, &c.Problems)
	}
	switch {
	case err == nil:
		return c
	case errors.Is(err, context.DeadlineExceeded):
		c.Unanswered = "no answer within " + calls.Timeout.String()
	case errors.Is(err, gossip.ErrNotAlive):
		c.Unanswered = "no answer: the node is not reachable"
	default:
		c.Unanswered = "no answer: " + err.Error()
	}
	c.Problems = []api.Mistake{}
	return c
}

// checkedRoutes adds to the route table what needs a call of all nodes.
type checkedRoutes struct {
	*routes.Routes
	callAll calls.Caller
	startup Startup // may be nil
}
