package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
)

func trialCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "trial",
		Short: "Show, grow, promote or stop a canary rollout (trial)",
		Long: `A trial is a canary rollout. A share of the clients gets the new route table, and all other
clients keep the old table. If requests with the new table fail more often, are rejected more
often or take longer, the change is rolled back automatically.

Start a trial with 'meshgw routes apply FILE --trial 5%'.`,
		Example: `  meshgw routes trial show
  meshgw routes trial grow 25%
  meshgw routes trial promote`,
	}, trialShowCommand(), trialGrowCommand(), trialPromoteCommand(), trialStopCommand())
}

func trialShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show",
		Short:   "Show the running trial, and the trials that ended in the last hour",
		Example: "  meshgw routes trial show",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).Trials, func(w io.Writer, all api.Trials) error {
		if all.Busy {
			printf(w, "a trial that is not your team's is running\n")
		} else if all.Running == nil {
			printf(w, "no trial is running\n")
		} else {
			printTrial(w, all.Running)
		}
		for _, e := range all.Ended {
			printf(w, "\n")
			printTrial(w, &e)
		}
		return nil
	})
}

func trialGrowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "grow [SHARE]",
		Short:   "Give the new route table to more clients; without SHARE, start the next step",
		Example: "  meshgw routes trial grow\n  meshgw routes trial grow 25%",
		Args:    cobra.MaximumNArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		t, err := client.GrowTrial(cmd.Context(), strings.Join(args, ""))
		if err != nil {
			return err
		}
		return show(cmd.OutOrStdout(), output.value, t, printChangedTrial)
	})
}

func trialStopCommand() *cobra.Command {
	return withResult(&cobra.Command{
		Use:     "stop",
		Short:   "End the trial: all clients get the old route table again",
		Example: "  meshgw routes trial stop",
		Args:    cli.NoArgs,
	}, (*api.Client).StopTrial, printChangedTrial)
}

func printChangedTrial(w io.Writer, t api.Trial) error {
	printTrial(w, &t)
	return nil
}

func trialPromoteCommand() *cobra.Command {
	return withResult(&cobra.Command{
		Use:     "promote",
		Short:   "End the trial: all clients get the new route table",
		Example: "  meshgw routes trial promote",
		Args:    cli.NoArgs,
	}, (*api.Client).PromoteTrial, printApplied)
}

// trialFlags are the flags of apply that begin a trial.
type trialFlags struct {
	share, steps string
	trial        api.TrialOptions
}

func addTrialFlags(cmd *cobra.Command) *trialFlags {
	f := &trialFlags{}
	cmd.Flags().StringVar(&f.share, "trial", "",
		"start a canary rollout for this `SHARE` of the clients, such as 5%; with 0%, only requests with the printed preview header get the change")
	cmd.Flags().StringVar(&f.steps, "steps", "",
		"start a canary rollout that grows in steps, with these `SHARES` of the clients, such as 5%,25%")
	cmd.Flags().DurationVar(&f.trial.For, "for", 0,
		"duration of each step of the trial; after the last step, the change is applied for all clients (default: you advance the trial by hand)")
	cmd.Flags().StringVar(&f.trial.By, "by", "",
		"`KEY` that identifies a client during the trial: client_ip, tenant, header:NAME, or request to decide for each request separately (default client_ip)")
	cmd.Flags().StringVar(&f.trial.Expect, "expect", "",
		"intended `OUTCOME` of the change, which must not cause a rollback: failed (more 5xx responses), refused (more 4xx responses) or slow")
	return f
}

// options returns the options of the trial; nil if none was asked for.
func (f *trialFlags) options(cmd *cobra.Command) (*api.TrialOptions, error) {
	switch {
	case f.share != "" && f.steps != "":
		return nil, fmt.Errorf("%w: --trial cannot be combined with --steps", errUsage)
	case f.share == "" && f.steps == "":
		for _, name := range []string{"for", "by", "expect"} {
			if cmd.Flags().Changed(name) {
				return nil, fmt.Errorf("%w: --%s is only for a trial: add --trial SHARE", errUsage, name)
			}
		}
		return nil, nil // there is no trial
	}
	f.trial.Steps = f.share + f.steps
	return &f.trial, nil
}

func percentText(share float64) string { return fmt.Sprintf("%.4g%%", 100*share) }

// printTrialBegan prints a new trial with its preview header, which is not shown again.
func printTrialBegan(w io.Writer, t *api.Trial) {
	printTrial(w, t)
	if t.Preview == "" { // the trial was running already
		return
	}
	printf(w, "\nTo get the new table, send this header:\n  x-meshgw-preview: %s\nKeep it: it is not shown again. %s\n",
		t.Preview, lostPreview)
}

const lostPreview = "If it gets lost, run `meshgw routes trial stop` and begin a new trial."

// printTrial prints a trial: one that is running with its nodes, one that has ended with the reason.
func printTrial(w io.Writer, t *api.Trial) {
	printf(w, "trial %s\n", trialText(t))
	if t.End == nil {
		if t.Share == 0 && t.Preview == "" {
			printf(w, "the preview header was shown when the trial began. %s\n", lostPreview)
		}
		for _, line := range nextSteps(t) {
			printf(w, "%s\n", line)
		}
		for _, n := range t.Nodes {
			if !n.Holds {
				printf(w, "%s serves only the old table: %s\n", n.Node, n.Reason)
			}
		}
	}
	printTrialFigures(w, t)
	if t.End != nil {
		for _, x := range t.End.Examples {
			what := "a slow request"
			if x.Error != "" {
				what = x.Error + ", " + prose.Count(int(x.Count), "request")
			}
			printf(w, "route %s: %s; run: meshgw trace %s\n", orDash(x.Route), what, x.RequestID)
		}
	}
}

// trialText describes a trial in a line.
func trialText(t *api.Trial) string {
	text := t.ID + ": "
	if t.End != nil {
		return text + endText(t)
	}
	if t.Share == 0 {
		return text + "preview; only requests with the preview header get the new table"
	}
	what := "clients"
	if t.Key == "request" {
		what = "requests"
	}
	return text + percentText(t.Share) + " of the " + what + " get the new table"
}

// endText describes how a trial ended.
func endText(t *api.Trial) string {
	what := map[string]string{
		api.TrialApplied:    "applied for all",
		api.TrialTakenBack:  "rolled back",
		api.TrialStopped:    "stopped",
		api.TrialOvertaken:  "ended by another change",
		api.TrialUndecided:  "ended undecided",
		api.TrialUnservable: "ended because nodes cannot serve it",
	}[t.End.Kind]
	what = cmp.Or(what, t.End.Kind) // a later release may have other kinds
	after := time.Duration(t.End.AfterMillis) * time.Millisecond
	if after > time.Minute {
		after = after.Round(time.Second)
	}
	text := fmt.Sprintf("%s after %v at %s: %s",
		what, after.Round(100*time.Millisecond), percentText(t.Share), t.End.Reason)
	if t.End.Version != "" {
		text += ", as version " + t.End.Version
	}
	return text
}

// nextSteps says what becomes of a running trial.
func nextSteps(t *api.Trial) []string {
	var later []string
	for _, s := range t.Steps {
		if s > t.Share {
			later = append(later, percentText(s))
		}
	}
	length := routetable.Duration(t.ForMillis) * routetable.Duration(time.Millisecond)
	const sooner = "to apply it for all clients: meshgw routes trial promote; to roll it back: meshgw routes trial stop"
	switch {
	case length > 0 && len(later) > 0:
		const format = "each step takes %v: then %s, and after that the change is applied for all"
		return []string{fmt.Sprintf(format, length, strings.Join(later, ", ")), sooner}
	case length > 0:
		return []string{
			fmt.Sprintf("after %v the change is applied for all, unless it causes more errors", length),
			sooner,
		}
	}
	return []string{"next: meshgw routes trial grow SHARE, promote or stop"}
}

func printTrialFigures(w io.Writer, t *api.Trial) {
	if t.Candidate.Requests+t.Current.Requests == 0 {
		return
	}
	table := newTable(w)
	printf(table, "\trequests\tfailed\trefused\ttypical time\n")
	for _, row := range []struct {
		name string
		api.TrialFigures
	}{{"new table", t.Candidate}, {"old table", t.Current}} {
		share := func(n uint64) string { return percentText(float64(n) / float64(max(1, row.Requests))) }
		printf(table, "%s\t%d\t%s\t%s\t%.3g ms\n",
			row.name, row.Requests, share(row.Failed), share(row.Refused), row.TypicalMillis)
	}
	_ = table.Flush() // a closed pipe is ignored, as in printf
}

// printEndedTrial prints a trial as a line of the history.
func printEndedTrial(w io.Writer, t api.Trial) {
	at := t.End.At.Local().Format(time.DateTime)
	printf(w, "trial %s\t%s\t%s\t%d\t-\t%s\n", t.ID, at, orDash(t.By), len(t.Changes), endText(&t))
}

// explainedTrialText says by which table a request was explained.
func explainedTrialText(t *api.ExplainedTrial) string {
	text := fmt.Sprintf("trial %s is running at %s: ", t.ID, percentText(t.Share))
	switch {
	case t.Candidate:
		return text + "this client gets the new table"
	case t.Share == 0:
		return text + "only requests with the preview header get the new table; this is the old one"
	case !t.Unknown:
		return text + "this client gets the old table"
	case t.Key == "request":
		return text + "each request is assigned at random; this is the old table"
	case t.Key == "tenant":
		return text + "the client's tenant decides; this is the old table"
	}
	return text + "this is the old table; add --client ADDRESS to see which one a client gets"
}

// followTrial prints the trial whenever something changes, until it ends. It then waits for the nodes that o names.
// The timeout limits the trial only if the user has set it.
func followTrial(cmd *cobra.Command, w io.Writer, client *api.Client, id string, o api.WaitOptions) error {
	ctx := cmd.Context()
	if cmd.Flags().Changed("timeout") {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.Timeout)
		defer cancel()
	}
	share := -1.0
	for {
		all, err := client.Trials(ctx)
		if p, ok := errors.AsType[*api.Problem](err); ok && p.Status == http.StatusNotFound {
			return err
		}
		isRunning := err == nil && all.Running != nil && all.Running.ID == id
		if isRunning && all.Running.Share != share {
			share = all.Running.Share
			printf(w, "trial %s\n", trialText(all.Running))
		}
		for _, t := range all.Ended {
			if t.ID != id {
				continue
			}
			printTrial(w, &t)
			if t.End.Kind == api.TrialApplied {
				if deadline, ok := ctx.Deadline(); ok {
					o.Timeout = max(time.Until(deadline), trialPollInterval)
				}
				return confirmTrial(cmd.Context(), client, o, t.End)
			}
			return errPrinted
		}
		if !loop.Pause(ctx, trialPollInterval) {
			return fmt.Errorf("trial %s is still running after %v: meshgw routes trial show", id, o.Timeout)
		}
	}
}

// confirmTrial waits until enough nodes have saved the version that an applied trial has become.
func confirmTrial(ctx context.Context, client *api.Client, o api.WaitOptions, end *api.TrialEnd) error {
	number, _, _ := strings.Cut(end.Version, "@")
	version, err := strconv.ParseUint(number, 10, 64)
	if err != nil { // the trial has made no version, because the table already had the change
		status, err := client.Status(ctx)
		if err != nil {
			return fmt.Errorf("the change is applied, but the wait for the other nodes has failed: %w", err)
		}
		version = status.Routes.Version
	}
	_, err = awaitVersion(ctx, io.Discard, client, o, version)
	return err
}

const trialPollInterval = 500 * time.Millisecond
