package main

import (
	"context"
	"net/http"
	"slices"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// explainUnknownKeys returns the reason for which a node rejected a route file. This program has
// already read the file, so a key that the node does not know is newer than the node.
func explainUnknownKeys(p *api.Problem) string {
	if slices.ContainsFunc(p.Errors, func(m api.Mistake) bool { return routefile.IsUnknownKey(m.Detail) }) {
		return "the route file has keys that the node's version does not support; upgrade the node, or remove these keys"
	}
	return p.Detail
}

// applyWithoutGuardCheck makes a change with --source at a node of 0.10.0, which rejects check_guards. That node warns
// of a bypassed guard, so a dry run stands in for the check.
func applyWithoutGuardCheck(
	ctx context.Context, client *api.Client, doc []byte, o api.ApplyOptions,
) (api.Applied, error) {
	dryRun := o
	dryRun.DryRun = true
	planned, err := client.Apply(ctx, doc, dryRun)
	if err != nil {
		return api.Applied{}, err
	}
	open := slices.DeleteFunc(planned.Warnings, func(m api.Mistake) bool {
		return m.Name != "bypassed" && m.Name != "any-audience"
	})
	if len(open) > 0 {
		refusal := api.NewProblem(http.StatusUnprocessableEntity, "nothing was changed, because a guard would be open")
		refusal.Errors = open
		return api.Applied{}, refusal
	}
	return client.Apply(ctx, doc, o)
}
