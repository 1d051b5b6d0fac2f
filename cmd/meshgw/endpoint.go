package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func endpointCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "endpoint",
		Short:   "Drain an endpoint on all nodes, for example to restart it",
		Example: "  meshgw endpoint drain http://10.0.1.10:8080\n  meshgw endpoint undrain http://10.0.1.10:8080",
	}, endpointDrainCommand(), endpointUndrainCommand())
}

func endpointDrainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "drain URL",
		Short: "Drain an endpoint and wait until it can be stopped",
		Long: `drain sets the endpoint's weight to 0 in every upstream that lists it. It then waits until
all nodes have applied this change and have no open requests, tunnels or TCP connections to
the endpoint. It prints a warning if an upstream has no other healthy endpoint.

With --keep-sessions, the endpoint gets no new clients, but clients with a sticky session
keep using it. The command then only waits until all nodes have applied the change. Run
drain again without the flag before you stop the endpoint.

The exit code is 0 if you can stop the endpoint without losing a request or, with
--keep-sessions, if it gets no new clients. The exit code is 1 if --timeout passes first.
The output then lists the nodes that still send requests or do not respond.`,
		Example: "  meshgw endpoint drain http://10.0.1.10:8080 && ssh 10.0.1.10 systemctl restart orders\n  meshgw endpoint drain http://10.0.1.10:8080 --timeout 10m\n  meshgw endpoint drain http://10.0.1.10:8080 --keep-sessions",
		Args:    cobra.ExactArgs(1),
	}
	timeout := cmd.Flags().Duration("timeout", time.Minute, "how long to wait")
	keepSessions := cmd.Flags().Bool("keep-sessions", false,
		"send the endpoint no new clients, but let clients with a sticky session keep using it")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if all, err := client.Upstreams(cmd.Context()); err == nil {
			for _, upstream := range servedOnlyBy(all, args[0]) {
				effect := "answers 503"
				unit := "requests"
				if slices.ContainsFunc(all, func(u api.Upstream) bool { return u.Name == upstream && u.TCP }) {
					effect = "closes new connections"
					unit = "connections"
				}
				printf(
					cmd.ErrOrStderr(),
					"WARNING: %s is the last healthy endpoint of upstream %s, which %s from now on.\nTo send %s to it again: meshgw endpoint undrain %s\n",
					args[0],
					upstream,
					effect,
					unit,
					printable.ShellWord(args[0]),
				)
			}
		}
		version, err := setWeight(cmd.Context(), client, args[0], weightChange{
			verb:         "drain",
			weightIn:     func(string) *int { return new(int) },
			keepSessions: *keepSessions,
		}, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		return waitDrained(cmd.Context(), cmd.OutOrStdout(), client, args[0], version, *keepSessions, *timeout)
	})
}

const unknownWeightWarning = "warning: the history does not have the endpoint's previous weight in upstream %s, " +
	"so it gets the default weight.\nTo set one weight in all upstreams: meshgw endpoint undrain %s --weight N\n"

func endpointUndrainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "undrain URL",
		Short:   "Put a drained endpoint back into rotation with its previous weight",
		Example: "  meshgw endpoint undrain http://10.0.1.10:8080\n  meshgw endpoint undrain http://10.0.1.10:8080 --weight 50",
		Args:    cobra.ExactArgs(1),
	}
	weight := cmd.Flags().Int("weight", 0,
		"weight `N` relative to the other endpoints (default: the weight before the drain)")
	return withClient(cmd, func(client *api.Client, args []string) error {
		weightIn := func(string) *int { return weight }
		if !cmd.Flags().Changed("weight") {
			before, unknown, err := weightsBeforeDrain(cmd.Context(), client, args[0])
			if err != nil {
				return err
			}
			for _, upstream := range unknown {
				printf(cmd.ErrOrStderr(), unknownWeightWarning, upstream, printable.ShellWord(args[0]))
			}
			weightIn = func(upstream string) *int { return before[upstream] }
		} else if *weight < 1 {
			return fmt.Errorf("%w: --weight %d: must be at least 1", errUsage, *weight)
		}
		change := weightChange{verb: "undrain", weightIn: weightIn}
		version, err := setWeight(cmd.Context(), client, args[0], change, cmd.ErrOrStderr())
		if err != nil {
			return err
		}
		all, err := client.Upstreams(cmd.Context())
		for _, u := range all {
			for _, e := range u.Endpoints {
				if isSameEndpoint(e.URL, args[0]) {
					printf(cmd.OutOrStdout(), "%s has weight %d in version %d, upstream %s\n",
						args[0], e.Weight, version, u.Name)
				}
			}
		}
		return err
	})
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

// weightChange is what drain or undrain does to an endpoint.
type weightChange struct {
	verb         string // the name of the change in the history
	weightIn     func(upstream string) *int
	keepSessions bool // applies to the upstreams that have sticky sessions
}

const (
	maxEditAttempts = 20                     // enough for a deployment that drains many endpoints at once
	maxEditPause    = 250 * time.Millisecond // pauses are random, so that concurrent commands take turns
	maxSpreadTime   = 3 * time.Second        // how long an edit may take to reach the nodes that respond
)

// setWeight changes the weight of an endpoint in all upstreams, and returns the new
// version of the route table. Warnings of the node are printed to warn. After a concurrent edit, it starts again
// from the new table. An edit at another node can overwrite the change after it was accepted, so the table is read
// once more when the nodes agree.
func setWeight(
	ctx context.Context,
	client *api.Client,
	endpoint string,
	change weightChange,
	warn io.Writer,
) (version uint64, err error) {
	for range maxEditAttempts {
		edit, err := planWeightEdit(ctx, client, endpoint, change)
		if err != nil {
			return 0, err
		}
		if version > 0 && edit.changesNothing {
			return version, nil
		}
		applied, err := client.Apply(ctx, edit.doc, edit.options)
		printEditWarnings(warn, applied.Warnings)
		problem, isProblem := errors.AsType[*api.Problem](err)
		switch {
		case isProblem && problem.Status == http.StatusPreconditionFailed:
			loop.Pause(ctx, rand.N(maxEditPause))
		case err != nil || applied.ID == "":
			return applied.Version, err
		default:
			version = applied.Version
			awaitAgreement(ctx, client, endpoint, version)
		}
	}
	return 0, fmt.Errorf("the route table changed during each of %d attempts", maxEditAttempts)
}

// awaitAgreement waits until the nodes that respond serve version and give the endpoint the same weight. It gives up
// after maxSpreadTime or an error.
func awaitAgreement(ctx context.Context, client *api.Client, endpoint string, version uint64) {
	ctx, cancel := context.WithTimeout(ctx, maxSpreadTime)
	defer cancel()
	for {
		use, err := client.EndpointUse(ctx, endpoint)
		differs := func(n api.NodeUse) bool {
			first := use.Nodes[0]
			return n.RoutesVersion < version || n.Weight != first.Weight || n.KeepsSessions != first.KeepsSessions
		}
		if err != nil || !slices.ContainsFunc(use.Nodes, differs) || !loop.Pause(ctx, idleStep) {
			return
		}
	}
}

// weightEdit is a weightChange for one version of the route table. A node rejects it with status 412 if the table has
// changed since.
type weightEdit struct {
	doc            []byte
	options        api.ApplyOptions
	changesNothing bool
}

// planWeightEdit reads the route table, and returns the edit that applies change to it.
func planWeightEdit(
	ctx context.Context,
	client *api.Client,
	endpoint string,
	change weightChange,
) (*weightEdit, error) {
	doc, etag, err := client.Document(ctx, "", true)
	if err != nil {
		return nil, err
	}
	file, err := routefile.Decode(nil, routefile.Source{Data: doc})
	if err != nil {
		return nil, fmt.Errorf("read the route table: %w", err)
	}
	var changed routetable.Spec
	var others []string
	anyKept := false
	changesNothing := true
	for _, u := range file.Spec.Upstreams {
		found := false
		keep := change.keepSessions && u.Balance != nil && u.Balance.Sticky != nil
		for i := range u.Endpoints {
			if e := &u.Endpoints[i]; isSameEndpoint(e.URL, endpoint) {
				weight := change.weightIn(u.Name)
				changesNothing = changesNothing && reflect.DeepEqual(e.Weight, weight) && e.KeepSessions == keep
				e.Weight = weight
				e.KeepSessions = keep
				found = true
			} else if !slices.Contains(others, e.URL) {
				others = append(others, e.URL)
			}
		}
		if found {
			changed.Upstreams = append(changed.Upstreams, u)
			anyKept = anyKept || keep
		}
	}
	if len(changed.Upstreams) == 0 {
		const most = 10
		if more := len(others) - most; more > 0 {
			others = append(others[:most], fmt.Sprintf("and %d more", more))
		}
		return nil, fmt.Errorf("no upstream has an endpoint %s; there are: %s",
			endpoint, cmp.Or(strings.Join(others, ", "), "none"))
	}
	if change.keepSessions && !anyKept {
		return nil, fmt.Errorf(
			"%s has no sessions to keep, because none of its upstreams has balance.sticky: drain it without --keep-sessions",
			endpoint,
		)
	}
	if doc, err = routefile.EncodeYAML(&changed); err != nil {
		return nil, err
	}
	options := api.ApplyOptions{IfMatch: etag, Message: change.verb + " " + endpoint}
	return &weightEdit{doc: doc, options: options, changesNothing: changesNothing}, nil
}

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

// waitDrained waits until no node uses the endpoint, and prints the nodes that still do. version
// is the table that drains the endpoint. With keepSessions, the requests of sticky clients don't count.
func waitDrained(
	ctx context.Context,
	w io.Writer,
	client *api.Client,
	endpoint string,
	version uint64,
	keepSessions bool,
	timeout time.Duration,
) error {
	printed := ""
	deadline := time.Now().Add(timeout)
	var idleSince time.Time
	for {
		use, err := client.EndpointUse(ctx, endpoint)
		if err != nil {
			return err
		}
		failure := "cannot be stopped yet"
		if keepSessions {
			failure = "may still get new clients"
			for i := range use.Nodes {
				use.Nodes[i].KeepsSessions = false
				use.Nodes[i].Inflight = 0
			}
		}
		now := time.Now()
		busy := use.Blockers(version)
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
		case keepSessions:
			printf(
				w,
				"%s gets no new clients (%s checked). Its sticky sessions go on.\nBefore you stop it, run: meshgw endpoint drain %s\n",
				endpoint,
				prose.Count(len(use.Nodes), "node"),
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
			return nil
		}
		if !loop.Pause(ctx, idleStep) {
			return ctx.Err()
		}
	}
}
