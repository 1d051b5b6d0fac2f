package admin

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"time"

	"github.com/meshgw/meshgw/api"
)

// Trials is implemented by Routes that can try a change on a share of the clients. Errors are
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

func growTrial(trials Trials) handler {
	return func(w http.ResponseWriter, r *http.Request) (any, error) {
		var ask api.GrowRequest
		doc, err := body(w, r)
		if err == nil && len(doc) > 0 {
			err = decodeStrict(doc, &ask)
		}
		if err != nil {
			return nil, err
		}
		return trials.GrowTrial(ask.Share, caller(r))
	}
}

func (s *Server) beginTrial(ctx context.Context, doc []byte, o api.ApplyOptions) (api.Applied, error) {
	trials, ok := s.routes.(Trials)
	switch {
	case !ok:
		return api.Applied{}, api.NewProblem(http.StatusBadRequest, "?trial: this node has no trials")
	case o.Wait != "":
		return api.Applied{}, api.NewProblem(
			http.StatusBadRequest,
			"?wait: a trial makes no version that nodes could serve",
		)
	}
	return trials.BeginTrial(ctx, doc, o)
}

// setTrialOption parses a query parameter about a trial.
func setTrialOption(o *api.ApplyOptions, query url.Values, name, value string) (err error) {
	if !query.Has("trial") {
		return errors.New("is only for a trial: add ?trial=SHARE")
	}
	if o.Trial == nil {
		o.Trial = &api.TrialOptions{}
	}
	switch name {
	case "trial":
		o.Trial.Steps = value
	case "for":
		if o.Trial.For, err = time.ParseDuration(value); err != nil || o.Trial.For < 0 {
			err = errors.New("must be a duration such as 10m")
		}
	case "by":
		o.Trial.By = value
	case "expect":
		o.Trial.Expect = value
	}
	return err
}
