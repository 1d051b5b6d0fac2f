package admin

import (
	"context"
	"net/http"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/internal/state/datastate"
)

// Trials is the part of Routes that tries a change on a share of the clients. Errors are
// *api.Problem: status 404 if no trial is running, 409 if the trial does not allow the change.
type Trials interface {
	// BeginTrial begins a trial of what Apply would change. It blocks until the nodes have the new
	// table, a few seconds at most.
	BeginTrial(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error)
	// Trials returns the running trial and those that have ended.
	Trials() api.Trials
	// GrowTrial raises the share of the clients; "" = to the next step.
	GrowTrial(share, by string) (api.Trial, error)
	// PromoteTrial applies the change for all clients.
	PromoteTrial(by string) (api.Applied, error)
	// StopTrial ends the trial.
	StopTrial(by string) (api.Trial, error)
}

func (s *Server) beginTrial(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	if o.Wait != "" {
		return api.Applied{}, api.NewProblem(
			http.StatusBadRequest,
			"?wait: a trial makes no version that nodes could serve",
		)
	}
	return s.routes.BeginTrial(ctx, doc, o)
}

func (s *Server) trialCalls() []admincalls.Call {
	const none = "No trial is running."
	return admincalls.Group("Canary rollouts", []admincalls.Call{
		{
			Pattern: "GET /v1/routes/trial", ID: "listTrials", Roles: admincalls.Readers | admincalls.Teams,
			Needs: datastate.Incomplete,
			About: "Get the running trial and the trials that ended in the last hour. To start a trial, use `POST " +
				"/v1/routes` with `trial`.",
			Result: api.Trials{},
			Handle: func(r *request) (any, error) { return s.routesOf(r).Trials(), nil },
		},
		{
			Pattern: "POST /v1/routes/trial/grow", ID: "growTrial", Roles: admincalls.Write | admincalls.Team,
			Needs: datastate.Incomplete,
			About: "Give the change to more clients. Without a share, the next step begins.",
			Body:  api.GrowRequest{}, OptionalBody: true, Result: api.Trial{},
			Statuses: admincalls.Statuses{
				404: none,
				409: "The share would not grow, or there is no next step.",
				422: "The share is invalid or above 50%.",
			},
			Audit: admincalls.NamesAll(trialObjects),
			Handle: admincalls.WithBody(func(r *request, ask api.GrowRequest) (any, error) {
				return s.routesOf(r).GrowTrial(ask.Share, r.Caller.Name)
			}),
		},
		{
			Pattern: "POST /v1/routes/trial/promote", ID: "promoteTrial", Roles: admincalls.Write | admincalls.Team,
			Needs:    datastate.Incomplete,
			About:    "End the trial and give the change to all clients.",
			Result:   api.Applied{},
			Statuses: admincalls.Statuses{404: none},
			Audit:    admincalls.NamesAll(appliedObjects),
			Handle: func(r *request) (any, error) {
				return s.routesOf(r).PromoteTrial(r.Caller.Name)
			},
		},
		{
			Pattern: "POST /v1/routes/trial/stop", ID: "stopTrial", Roles: admincalls.Write | admincalls.Team,
			Needs:    datastate.Incomplete,
			About:    "End the trial and return all clients to the old route table.",
			Result:   api.Trial{},
			Statuses: admincalls.Statuses{404: none},
			Audit:    admincalls.NamesAll(trialObjects),
			Handle: func(r *request) (any, error) {
				return s.routesOf(r).StopTrial(r.Caller.Name)
			},
		},
	})
}
