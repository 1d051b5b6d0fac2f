package api

import (
	"context"
	"net/http"
)

// TypeTrialRunning is the Type of a Problem with the status 409 if a change has to wait for the end of a trial, and the
// change or the trial is a team's.
const TypeTrialRunning = "urn:meshgw:problem:trial-running"

// WithTeam returns a client that acts for a team: it reads and changes only that team's objects. A token with a team's
// role does so without this.
func (c *Client) WithTeam(name string) *Client {
	acting := *c
	acting.team = name
	return &acting
}

// Teams returns the declarations of the teams as a route file, in YAML or JSON. A team gets only its own declaration.
func (c *Client) Teams(ctx context.Context, asJSON bool) (doc []byte, err error) {
	a, err := c.do(ctx, http.MethodGet, "/v1/teams", nil, nil, acceptRouteFile(asJSON))
	return a.body, err
}

// Diff returns what Apply would change. Unlike a dry run, it needs only a role that reads. Of the options, only those
// that select objects count.
func (c *Client) Diff(ctx context.Context, doc []byte, o ApplyOptions) (Applied, error) {
	scope := ApplyOptions{
		Prune:       o.Prune,
		IfMatch:     o.IfMatch,
		Source:      o.Source,
		Partial:     o.Partial,
		Delete:      o.Delete,
		CheckGuards: o.CheckGuards,
	}
	return decode[Applied](c.sendChange(ctx, "/v1/routes/diff", doc, scope, nil))
}
