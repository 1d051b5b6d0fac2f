package admin

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/admincalls"
	"github.com/meshgw/meshgw/routetable"
)

// changeRules rejects unknown parameters, so that a misspelt dry_run does not apply the file.
const changeRules = admincalls.RejectUnknown | admincalls.LastCounts

// changeParams returns the parameters of a change of the route table. Every change accepts all options, but describes
// only those that are of use to it.
func changeParams(described ...[]admincalls.Param) []admincalls.Param {
	params := slices.Concat(described...)
	for _, p := range slices.Concat(scopeParams(), writeParams(), trialParams(), versionParams()) {
		if !slices.ContainsFunc(params, func(other admincalls.Param) bool { return other.Name == p.Name }) {
			p.About = ""
			params = append(params, p)
		}
	}
	return params
}

func scopeParams() []admincalls.Param {
	return []admincalls.Param{
		admincalls.Boolean("prune", "Deletes the objects that are not in the file."),
		admincalls.Text("source", "The name of the controller that owns the file's objects. Any other objects of this controller "+
			"are deleted. With a token of the role `source`, the value must be the token's name.").
			CheckedBy(checkControllerName),
		admincalls.Boolean(
			"partial",
			"Together with `source`, keeps the controller's objects that are not in the file.",
		),
		admincalls.Text("delete", "Together with `partial`, deletes these objects of the controller, as in "+
			"`route/cart,upstream/cart`. Objects that do not exist are ignored."),
		admincalls.Boolean("check_guards", "Together with `source`, refuses a change that leaves a guard open. "+
			"By default, a controller only gets warnings.").
			AddedIn("0.11.0"),
	}
}

func checkControllerName(name string) error {
	if !routetable.IsName(name) {
		return errors.New("must be the name of a controller: letters, digits, dots, dashes and underscores")
	}
	return nil
}

func ifMatchParam() admincalls.Param {
	return admincalls.Header("If-Match", "Makes the change only if the route table still has this ETag or version.")
}

func writeParams() []admincalls.Param {
	return []admincalls.Param{
		ifMatchParam(),
		admincalls.Boolean("dry_run", "Returns the changes without making them."),
		admincalls.Text("message", "The reason for the change, which the history shows."),
		admincalls.Text("wait", "Waits until `all` nodes, the nodes of this `region`, or a number of nodes serve the change. "+
			"After a timeout the status is still 200, and `wait.held` is less than `wait.wanted`.").
			CheckedBy(api.CheckWait),
		admincalls.Duration("timeout", "How long to wait, up to `10m`. The default is `30s`."),
	}
}

func trialParams() []admincalls.Param {
	return []admincalls.Param{
		admincalls.Boolean(
			"strict",
			"With `true`, a warning of any node also blocks the change. With `false`, the change is made "+
				"even if a node could not serve it. By default, only errors block the change.",
		),
		admincalls.Boolean("now", "Gives all clients the change at once, even if the route table has a `trial` block."),
		admincalls.Text(
			"trial",
			"Starts a canary rollout. The value is the percentage of the clients that get the change, such "+
				"as `5`, or a list of steps, such as `5,25`. The response then has the field `trial`, and "+
				"`trial.preview` is the value for the preview header.",
		),
		admincalls.Duration(
			"for",
			"The length of each step of the trial, such as `10m`. If it is omitted, the trial stays at its "+
				"share until you grow, promote or stop it.",
		),
		admincalls.Text(
			"by",
			"What identifies a client in the trial: `client_ip` (the default), `tenant`, `header:NAME` or `request`.",
		),
		admincalls.Text(
			"expect",
			"An intended effect of the change, which must not cause a rollback: `failed` (more 5xx "+
				"responses), `refused` (more 4xx responses) or `slow` (slower responses).",
		),
	}
}

func versionParams() []admincalls.Param {
	return []admincalls.Param{
		admincalls.Text("version", "The version, as `VERSION` or `VERSION@NODE`. You can send it in the body instead."),
	}
}

// applyOptions returns the options of a change that has changeParams.
func applyOptions(r *request) (api.ApplyOptions, error) {
	q := r.Query
	caller := callerOptions(r)
	o := api.ApplyOptions{
		IfMatch:    r.Header.Get("If-Match"),
		By:         caller.By,
		Team:       caller.Team,
		Restricted: caller.Restricted,
		ReadOnly:   caller.ReadOnly,
		Prune:      q.Bool("prune"),
		Partial:    q.Bool("partial"),
		Delete:     strings.Join(q.List("delete"), ","),
		DryRun:     q.Bool("dry_run"),
		Strict:     q.Bool("strict"),
		Force:      q.Has("strict") && !q.Bool("strict"),
		Now:        q.Bool("now"),
		Message:    q.Text("message"),
		Source:     q.Text("source"),
		Wait:       q.Text("wait"),
		Timeout:    admincalls.WaitOptions(q).Timeout,

		CheckGuards: q.Bool("check_guards"),
	}
	if q.Has("trial") {
		o.Trial = &api.TrialOptions{
			Steps:  q.Text("trial"),
			For:    q.Duration("for"),
			By:     q.Text("by"),
			Expect: q.Text("expect"),
		}
	}
	for _, name := range []string{"for", "by", "expect"} {
		if q.Has(name) && o.Trial == nil {
			const format = "?%s=%s: is only for a trial: add ?trial=SHARE"
			return o, api.NewProblem(http.StatusBadRequest, format, name, q.Text(name))
		}
	}
	err := checkSource(r, &o)
	return o, err
}
