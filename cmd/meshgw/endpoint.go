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
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func endpointCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "endpoint",
		Short:   "Drain an endpoint on all nodes, for example to restart it",
		Example: "  meshgw endpoint drain http://10.0.1.10:8080\n  meshgw endpoint drains\n  meshgw endpoint undrain http://10.0.1.10:8080",
	}, endpointDrainCommand(), endpointUndrainCommand(), endpointDrainsCommand())
}

func endpointDrainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drain URL",
		Short: "Drain an endpoint and wait until it can be stopped",
		Long: `drain takes the endpoint out of use in every upstream that lists it. It then waits until
all nodes have applied this change and have no open requests, tunnels or TCP connections to
the endpoint. It prints a warning if an upstream has no other healthy endpoint.

The drain lasts until you run 'meshgw endpoint undrain', or remove the endpoint from the
route table. Other changes of the table and rollbacks do not end it.

Envoy does not report its requests. If Envoys call the endpoint directly, the command
therefore waits for another minute, which is the timeout of these requests.

With --keep-sessions, the endpoint gets no new clients, but clients with a sticky session
keep using it. The command then only waits until all nodes have applied the change. Run
drain again without the flag before you stop the endpoint.

The exit code is 0 if you can stop the endpoint without losing a request or, with
--keep-sessions, if it gets no new clients. The exit code is 1 if --timeout passes first,
or if upstreams outside --upstream still use the endpoint. The output then lists the nodes
or upstreams that may still send requests, and the drain stays in effect.`,
		Example: "  meshgw endpoint drain http://10.0.1.10:8080 && ssh 10.0.1.10 systemctl restart orders\n  meshgw endpoint drain http://10.0.1.10:8080 --timeout 10m -m \"new disk\"\n  meshgw endpoint drain http://10.0.1.10:8080 --keep-sessions",
		Args:    cobra.ExactArgs(1),
	}
	var ask api.EndpointDrainRequest
	timeout := cmd.Flags().
		Duration("timeout", time.Minute, "how long to wait; the default grows by the wait for Envoy's requests")
	cmd.Flags().BoolVar(&ask.KeepSessions, "keep-sessions", false,
		"send the endpoint no new clients, but let clients with a sticky session keep using it")
	cmd.Flags().StringSliceVar(&ask.Upstreams, "upstream", nil,
		"drain the endpoint only for the upstream with this `NAME`; can be repeated")
	cmd.Flags().StringVarP(&ask.Reason, "message", "m", "", "reason, shown by endpoint drains and the doctor")
	return withClient(cmd, func(client *api.Client, args []string) error {
		ask.URL = args[0]
		if err := checkUpstreamsFlag(cmd, ask.Upstreams); err != nil {
			return err
		}
		warnIfLastHealthy(cmd.Context(), cmd.ErrOrStderr(), client, ask.EndpointScope)
		version, err := beginDrain(cmd.Context(), cmd.ErrOrStderr(), client, ask)
		if err != nil {
			return err
		}
		wait := drainWait{
			endpoint:         ask.URL,
			version:          version,
			keepSessions:     ask.KeepSessions,
			timeout:          *timeout,
			isDefaultTimeout: !cmd.Flags().Changed("timeout"),
		}
		return waitDrained(cmd.Context(), cmd.OutOrStdout(), client, wait)
	})
}

// checkUpstreamsFlag keeps a script's empty variable from selecting all upstreams.
func checkUpstreamsFlag(cmd *cobra.Command, upstreams []string) error {
	if len(upstreams) == 0 {
		return checkUpstreamFlag(cmd, "")
	}
	return checkUpstreamFlag(cmd, slices.Min(upstreams))
}

// isSelected reports whether the flag --upstream, whose value is nil if it is absent, selects an upstream.
func isSelected(upstreams []string, name string) bool {
	return upstreams == nil || slices.Contains(upstreams, name)
}

func warnIfLastHealthy(ctx context.Context, warn io.Writer, client *api.Client, scope api.EndpointScope) {
	all, _ := client.Upstreams(ctx) // the drain reports an unreachable node
	all = slices.DeleteFunc(all, func(u api.Upstream) bool { return !isSelected(scope.Upstreams, u.Name) })
	for _, upstream := range servedOnlyBy(all, scope.URL) {
		effect := "answers 503"
		unit := "requests"
		if slices.ContainsFunc(all, func(u api.Upstream) bool { return u.Name == upstream && u.TCP }) {
			effect = "closes new connections"
			unit = "connections"
		}
		const format = "WARNING: %s is the last healthy endpoint of upstream %s, which %s from now on.\n" +
			"To send %s to it again: meshgw endpoint undrain %s\n"
		printf(warn, format, scope.URL, upstream, effect, unit, printable.ShellWord(scope.URL))
	}
}

const drainInTableWarning = "warning: a node runs meshgw 0.10.0, so this drain is the weight 0 in the route table. " +
	"A rollback, or a route file that has the endpoint, ends it.\n"

// beginDrain drains an endpoint, and returns the version of the route table at that time. A node of 0.10.0 knows a
// drain only as the weight 0, so the table is changed instead while the mesh has such a member.
func beginDrain(
	ctx context.Context, warn io.Writer, client *api.Client, ask api.EndpointDrainRequest,
) (version uint64, err error) {
	c, err := client.DrainEndpoint(ctx, ask, false)
	if p, ok := errors.AsType[*api.Problem](err); ok && (p.IsTooOld() || p.Status == http.StatusConflict) {
		version, err = setWeight(ctx, client, ask.URL, weightChange{
			verb:         "drain",
			upstreams:    ask.Upstreams,
			weightIn:     func(string) *int { return new(int) },
			keepSessions: ask.KeepSessions,
		}, warn)
		if err == nil {
			printf(warn, drainInTableWarning)
		}
		return version, err
	}
	if err != nil {
		return 0, err
	}
	printEditWarnings(warn, c.Warnings)
	if len(c.UsedBy) > 0 {
		var drained []string
		for _, drain := range c.Drains {
			drained = append(drained, drain.Upstream)
		}
		return 0, fmt.Errorf("%s is drained for %s, but cannot be stopped, because other upstreams still use it: %s",
			ask.URL, strings.Join(drained, ", "), strings.Join(c.UsedBy, ", "))
	}
	return c.RoutesVersion, nil
}

func endpointUndrainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "undrain URL",
		Short: "Put a drained endpoint back into rotation",
		Long: `undrain ends all drains of the endpoint, which then has the weight of the route table.
If that weight is 0, undrain also changes the table, and restores the previous weight from
the history.

With --upstream, a drain that was made for all upstreams stays, and the exit code is 1.`,
		Example: "  meshgw endpoint undrain http://10.0.1.10:8080\n  meshgw endpoint undrain http://10.0.1.10:8080 --weight 50",
		Args:    cobra.ExactArgs(1),
	}
	var scope api.EndpointScope
	weight := cmd.Flags().Int("weight", 0,
		"write the weight `N` into the route table (default: the weight before the drain)")
	cmd.Flags().StringSliceVar(&scope.Upstreams, "upstream", nil,
		"end only the drain that was made for the upstream with this `NAME`; can be repeated")
	return withClient(cmd, func(client *api.Client, args []string) error {
		scope.URL = args[0]
		if err := checkUpstreamsFlag(cmd, scope.Upstreams); err != nil {
			return err
		}
		if cmd.Flags().Changed("weight") && *weight < 1 {
			return fmt.Errorf("%w: --weight %d: must be at least 1", errUsage, *weight)
		}
		if err := endDrain(cmd.Context(), cmd.ErrOrStderr(), client, scope, *weight); err != nil {
			return err
		}
		return printWeights(cmd.Context(), cmd.OutOrStdout(), client, scope)
	})
}

// endDrain ends the drains of both kinds. The weight is set first, so that the endpoint never gets more requests than
// were asked for. A weight of zero means the weight before the drain.
func endDrain(ctx context.Context, warn io.Writer, client *api.Client, scope api.EndpointScope, weight int) error {
	unlisted := restoreWeight(ctx, warn, client, scope, weight)
	if unlisted != nil && !errors.Is(unlisted, errNoEndpoint) {
		return unlisted
	}
	if unlisted != nil && len(scope.Upstreams) > 1 {
		return unlisted // one wrong name must not end the drains of the other upstreams
	}
	c, err := client.UndrainEndpoint(ctx, scope)
	if p, ok := errors.AsType[*api.Problem](err); ok && p.IsTooOld() {
		return unlisted
	}
	switch {
	case err != nil:
		return err
	case len(c.Remaining) > 0:
		return fmt.Errorf("%s stays drained, because %s has drained it for all upstreams. To end that drain: "+
			"meshgw endpoint undrain %s", scope.URL, c.Remaining[0].By, printable.ShellWord(scope.URL))
	case len(c.Drains) == 0:
		return unlisted
	case slices.ContainsFunc(c.Unconfirmed, api.NamesEnvoy):
		return unreachedError(c.Unconfirmed)
	case len(c.Unconfirmed) > 0:
		const format = "warning: the change is saved, but not confirmed by %s. " +
			"An unreachable node applies it when it reconnects.\n"
		printf(warn, format, strings.Join(c.Unconfirmed, ", "))
	}
	return nil
}

const unknownWeightWarning = "warning: the history does not have the endpoint's previous weight in upstream %s, " +
	"so it gets the default weight.\nTo set one weight in all upstreams: meshgw endpoint undrain %s --weight N\n"

// restoreWeight writes a weight into the route table. If weight is zero, it only replaces the weights 0 there.
func restoreWeight(ctx context.Context, warn io.Writer, client *api.Client, scope api.EndpointScope, weight int) error {
	change := weightChange{verb: "undrain", upstreams: scope.Upstreams, weightIn: func(string) *int { return &weight }}
	if weight == 0 {
		before, unknown, err := weightsBeforeDrain(ctx, client, scope.URL)
		if err != nil {
			return err
		}
		for _, upstream := range unknown {
			if isSelected(scope.Upstreams, upstream) {
				printf(warn, unknownWeightWarning, upstream, printable.ShellWord(scope.URL))
			}
		}
		change.weightIn = func(upstream string) *int { return before[upstream] }
		change.onlyFromZero = true
	}
	_, err := setWeight(ctx, client, scope.URL, change, warn)
	return err
}

func printWeights(ctx context.Context, w io.Writer, client *api.Client, scope api.EndpointScope) error {
	status, err := client.Status(ctx)
	for _, u := range status.Upstreams {
		for _, e := range u.Endpoints {
			if isSameEndpoint(e.URL, scope.URL) && isSelected(scope.Upstreams, u.Name) {
				const format = "%s has weight %d in version %d, upstream %s\n"
				printf(w, format, scope.URL, e.Weight, status.Routes.Version, u.Name)
			}
		}
	}
	return err
}

func endpointDrainsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "drains",
		Short:   "List the drains of endpoints",
		Long:    "The list does not include endpoints that have the weight 0 in the route table.",
		Example: "  meshgw endpoint drains\n  meshgw endpoint drains -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).EndpointDrains, printEndpointDrains)
}

func printEndpointDrains(w io.Writer, all []api.EndpointDrain) error {
	if len(all) == 0 {
		printf(w, "there are no drains of endpoints\n")
		return nil
	}
	t := newTable(w)
	printf(t, "ENDPOINT\tUPSTREAM\tSTATE\tSINCE\tBY\tREASON\n")
	for _, d := range all {
		state := "drained"
		if d.KeepSessions {
			state = "sessions only"
		}
		upstream := cmp.Or(d.Upstream, "(all)")
		since := d.Since.Local().Format(time.DateTime)
		printf(t, "%s\t%s\t%s\t%s\t%s\t%s\n", d.URL, upstream, state, since, orDash(d.By), orDash(d.Reason))
	}
	return t.Flush()
}

// servedOnlyBy returns the upstreams whose other endpoints are all out of service. It leaves out
// those without any other endpoint to send requests to: for them the node itself warns.
func servedOnlyBy(all []api.Upstream, endpoint string) (names []string) {
	for _, u := range all {
		var inService, out int
		last := false
		for _, e := range u.Endpoints {
			switch {
			case e.Weight == 0:
			case e.Healthy:
				inService++
				last = isSameEndpoint(e.URL, endpoint)
			default:
				out++
			}
		}
		if last && inService == 1 && out > 0 {
			names = append(names, u.Name)
		}
	}
	return names
}

func isSameEndpoint(a, b string) bool { return strings.TrimRight(a, "/") == strings.TrimRight(b, "/") }

func printEditWarnings(warn io.Writer, warnings []api.Mistake) {
	for _, w := range warnings {
		if w.Object != "" {
			w.Detail = w.Object + ": " + w.Detail
		}
		printf(warn, "warning: %s\n", w.Detail)
	}
}

const (
	idleStep    = 200 * time.Millisecond
	idleSettled = time.Second // longer than the pause between two attempts of a request
)

// drainWait says what waitDrained waits for.
type drainWait struct {
	endpoint     string
	version      uint64 // of the table at the time of the drain
	keepSessions bool   // the requests of sticky clients don't count

	timeout          time.Duration
	isDefaultTimeout bool // the wait for Envoy's requests is added to it
}

// waitDrained waits until no node or Envoy uses the endpoint, and prints those that still do.
func waitDrained(ctx context.Context, w io.Writer, client *api.Client, wait drainWait) error {
	endpoint := wait.endpoint
	printed := ""
	deadline := time.Now().Add(wait.timeout)
	hasAwaitedEnvoy := false
	var idleSince time.Time
	for {
		use, err := client.EndpointUse(ctx, endpoint)
		if err != nil {
			return err
		}
		failure := "cannot be stopped yet"
		hasSessions := slices.ContainsFunc(use.Nodes, func(n api.NodeUse) bool { return n.KeepsSessions })
		if wait.keepSessions {
			use.EnvoyWaitMillis = 0
			failure = "may still get new clients"
			for i := range use.Nodes {
				use.Nodes[i].KeepsSessions = false
				use.Nodes[i].Inflight = 0
			}
		}
		now := time.Now()
		if use.EnvoyWaitMillis > 0 && len(use.LateEnvoys) == 0 && !hasAwaitedEnvoy {
			hasAwaitedEnvoy = true
			if wait.isDefaultTimeout {
				deadline = deadline.Add(time.Duration(use.EnvoyWaitMillis) * time.Millisecond)
			}
		}
		busy := use.Blockers(wait.version)
		switch text := strings.Join(busy, "\n  "); {
		case text != "" && now.After(deadline):
			return fmt.Errorf("%s %s:\n  %s", endpoint, failure, text)
		case text != "":
			if text != printed {
				for _, line := range busy {
					printf(w, "  %s\n", line)
				}
			}
			printed = text
			idleSince = time.Time{}
		case wait.keepSessions:
			sessions := "Its sticky sessions go on."
			if !hasSessions {
				sessions = "Another drain or its weight in the route table has already ended its sticky sessions."
			}
			printf(
				w,
				"%s gets no new clients (%s checked). %s\nBefore you stop it, run: meshgw endpoint drain %s\n",
				endpoint,
				prose.Count(len(use.Nodes), "node"),
				sessions,
				printable.ShellWord(endpoint),
			)
			return nil
		case idleSince.IsZero():
			idleSince = now
		case now.Sub(idleSince) >= idleSettled:
			why := "no node sends requests to it"
			if use.IsTCP() {
				why = "no node has a connection to it"
			}
			printf(w, "%s can be stopped: %s (%s checked)\n", endpoint, why, prose.Count(len(use.Nodes), "node"))
			if hasAwaitedEnvoy {
				printf(w, "A response that Envoy has been streaming for over a minute may still be running.\n")
			}
			return nil
		}
		if !loop.Pause(ctx, idleStep) {
			return ctx.Err()
		}
	}
}
