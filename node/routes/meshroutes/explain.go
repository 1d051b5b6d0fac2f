package meshroutes

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/members/calls"
)

// ExplainService is called by other nodes: it takes an api.ExplainRequest and returns an
// api.Explanation.
const ExplainService = "explain"

// ExplainMesh returns which route answers a request on each node.
func (m checkedRoutes) ExplainMesh(ctx context.Context, q api.ExplainRequest) (api.MeshExplanation, error) {
	if _, err := m.Explain(q); err != nil {
		return api.MeshExplanation{}, err // invalid on every node
	}
	request, err := json.Marshal(q)
	if err != nil {
		return api.MeshExplanation{}, err
	}
	answers, unanswered := calls.Values[api.Explanation](m.callAll(ctx, ExplainService, request))
	differs := func(e api.Explanation) bool { return !e.SameAs(answers[0]) }
	return api.MeshExplanation{
		Agree:      !slices.ContainsFunc(answers, differs),
		Answers:    answers,
		Unanswered: unanswered,
	}, nil
}
