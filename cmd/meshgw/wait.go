package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/confirm"
	"github.com/meshgw/meshgw/internal/text/printable"
)

const timeoutUsage = "how long --wait waits (default 30s, or until the late nodes have been failed for 5s)"

// addWaitFlags adds --wait and --timeout. The timeout stays zero unless the user gives one.
func addWaitFlags(cmd *cobra.Command, wait *string, timeout *time.Duration, until string) {
	cmd.Flags().StringVar(wait, "wait", "",
		"wait for `all|region|N`: until all nodes, the nodes of this region, or N nodes "+until)
	cmd.Flags().DurationVar(timeout, "timeout", 0, timeoutUsage)
}

// withWaitingClient is like withClient, but adds --wait for a change of a secret or a ban. change returns the result of
// the wait.
func withWaitingClient(
	cmd *cobra.Command,
	change func(client *api.Client, args []string) (*api.Confirmations, error),
) *cobra.Command {
	var o api.WaitOptions
	addWaitFlags(cmd, &o.Wait, &o.Timeout, "have the change")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := api.CheckWait(o.Wait); err != nil {
			return fmt.Errorf("%w: --wait: %w", errUsage, err)
		}
		confirmed, err := change(client.WithWait(o), args)
		switch {
		case err != nil || o.Wait == "":
			return err
		case confirmed == nil:
			return errors.New("the change is saved, but the response lacks the result of the wait")
		case !confirmed.Done():
			return unconfirmedError(*confirmed)
		}
		return nil
	})
}

func unconfirmedError(c api.Confirmations) error {
	if slices.ContainsFunc(c.Late, api.NamesEnvoy) {
		return lateEnvoysError(c.Late)
	}
	err := fmt.Errorf("the change is saved, but only %d of %d nodes have confirmed it", c.Held, c.Wanted)
	if len(c.Late) > 0 {
		return fmt.Errorf("%w; no confirmation from %s", err, strings.Join(c.Late, ", "))
	}
	return err
}

// lateEnvoysError is the error of a change that all nodes have confirmed.
func lateEnvoysError(late []string) error {
	return errors.New("all nodes have the change, but not all Envoys:\nlate: " + strings.Join(late, "\nlate: "))
}

// unreachedError is the error of a change that waits for the nodes and the Envoys without being asked to.
func unreachedError(unconfirmed []string) error {
	if api.NamesEnvoy(unconfirmed[0]) { // nodes come first
		return lateEnvoysError(unconfirmed)
	}
	const format = "the change is saved, but not confirmed by %s. An unreachable node applies it when it reconnects"
	return fmt.Errorf(format, strings.Join(unconfirmed, ", "))
}

// pollInterval is short enough for smooth progress.
const pollInterval = 50 * time.Millisecond

// waitForNodes waits until enough nodes serve version and have saved it. It prints each node that serves the version.
func waitForNodes(
	ctx context.Context,
	w io.Writer,
	client *api.Client,
	o api.WaitOptions,
	version uint64,
	began time.Time,
) error {
	result, err := awaitVersion(ctx, w, client, o, version)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%d of %d nodes serve version %d after %v\n",
		result.Held, result.Wanted, version, time.Since(began).Round(time.Millisecond))
	if err == nil {
		watching, cancel := context.WithTimeout(ctx, failureWatch+answerGrace)
		defer cancel()
		printFailures(watching, w, client, version)
	}
	return err
}

// awaitVersion is waitForNodes without the summary. It returns an error if too few nodes confirm the version.
func awaitVersion(
	ctx context.Context,
	w io.Writer,
	client *api.Client,
	o api.WaitOptions,
	version uint64,
) (api.Wait, error) {
	printed := map[string]bool{}
	var latest api.Status
	showProgress := func(ctx context.Context) {
		if status, err := client.Status(ctx); err == nil {
			latest = status
			printNodesWith(w, status, version, printed)
		}
	}
	var progress sync.WaitGroup
	waiting, stop := context.WithCancel(ctx)
	progress.Go(func() {
		for loop.Pause(waiting, pollInterval) {
			showProgress(waiting)
		}
	})
	answering, cancel := context.WithTimeout(ctx, cmp.Or(o.Timeout, confirm.DefaultTimeout)+answerGrace)
	defer cancel()
	result, err := askNodeToWait(answering, client, o, version)
	stop()
	progress.Wait()
	showProgress(answering)
	if err != nil {
		const format = "version %d is saved, but the wait for the other nodes has failed: %w"
		return result, fmt.Errorf(format, version, err)
	}
	if !result.Done() {
		return result, lateError(result, version, latest)
	}
	return result, nil
}

// askNodeToWait has the node wait for the other nodes. It repeats the call if the connection breaks, or if a proxy in
// front of the node gives up. It also repeats the call if the node ends the wait before the user's timeout, because it
// stops or does not wait that long.
func askNodeToWait(ctx context.Context, client *api.Client, o api.WaitOptions, version uint64) (api.Wait, error) {
	deadline := time.Now().Add(cmp.Or(o.Timeout, confirm.DefaultTimeout))
	for {
		result, err := client.WaitForRoutes(ctx, version, o)
		p, isProblem := errors.AsType[*api.Problem](err)
		isRefused := isProblem && p.Status < http.StatusInternalServerError
		isFinal := isRefused || (err == nil && (result.Done() || o.Timeout == 0))
		left := time.Until(deadline) - pollInterval
		if isFinal || left <= 0 || !loop.Pause(ctx, pollInterval) {
			return result, err
		}
		o.Timeout = min(o.Timeout, left)
	}
}

// answerGrace is how long after the timeout of a wait its result may arrive.
const answerGrace = 5 * time.Second

func printNodesWith(w io.Writer, s api.Status, version uint64, printed map[string]bool) {
	for _, m := range s.Members {
		if m.Serves(version) && !printed[m.Name] {
			printed[m.Name] = true
			printf(w, "%s serves version %d\n", m.Name, m.RoutesVersion)
		}
		if m.Status == api.MemberFailed && !printed[m.Name] {
			printed[m.Name] = true
			printf(w, "%s cannot be reached\n", m.Name)
		}
	}
}

func lateError(w api.Wait, version uint64, s api.Status) error {
	if len(w.LateEnvoys) > 0 {
		return lateEnvoysError(w.LateEnvoys)
	}
	lines := []string{fmt.Sprintf("only %d of %d nodes serve version %d", w.Held, w.Wanted, version)}
	failed := map[string]bool{}
	for _, m := range s.Members {
		failed[m.Name] = m.Status == api.MemberFailed
	}
	gone := ""
	for _, l := range w.Late {
		reason := orDash(driftReason(l))
		lines = append(lines, fmt.Sprintf("late: %s serves version %d: %s", l.Name, l.RoutesVersion, reason))
		if failed[l.Name] {
			gone = l.Name
		}
	}
	if gone != "" {
		lines = append(lines, "if the node will not come back, remove it: meshgw remove "+printable.ShellWord(gone))
	}
	return errors.New(strings.Join(lines, "\n"))
}
