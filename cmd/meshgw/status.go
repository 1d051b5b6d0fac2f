package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-isatty"
	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func statusCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show a node, the mesh, route versions, upstreams and load",
		Long: `status shows the mesh as one node sees it. Trouble comes first, both at the top and in each
table. To find out whether requests fail, run meshgw doctor.

With --drift, it lists only the nodes that do not serve the newest routes, with the reason,
and exits with 1 if there are any. It does the same for nodes that it has not heard from since
its start. It also names the nodes that it cannot reach, but exits with 1 for those only if it
is cut off from most of the mesh.

With --upstream, it shows only the endpoints of one upstream, with each node's report on them
and the requests that all nodes send to them.

In a mesh of more than 64 members, status shows a summary of each region and lists only the
members that are not serving. Use --find to look up any other member.`,
		Example: "  meshgw status\n  meshgw status --watch\n  meshgw status --drift\n  meshgw status --upstream orders\n  meshgw status --find eu-1\n  meshgw status -o json --admin http://127.0.0.1:9902",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	watch := cmd.Flags().Bool("watch", false, "refresh every --interval until interrupted")
	interval := cmd.Flags().Duration("interval", time.Second, "refresh interval of --watch")
	drift := cmd.Flags().Bool("drift", false, "show only nodes that do not serve the newest routes")
	upstream := cmd.Flags().String("upstream", "", "show only the upstream `NAME`")
	find := cmd.Flags().String("find", "", "show only members with `TEXT` in their name, region, zone or address")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		switch {
		case *drift && *watch:
			return fmt.Errorf("%w: --drift cannot be combined with --watch, which shows drift, too", errUsage)
		case *drift && *upstream != "":
			return fmt.Errorf("%w: --drift cannot be combined with --upstream", errUsage)
		case *find != "" && (*drift || *upstream != ""):
			return fmt.Errorf("%w: --find cannot be combined with --drift or --upstream", errUsage)
		}
		show := func(w io.Writer) error {
			ctx := cmd.Context()
			switch {
			case *drift:
				return showDrift(ctx, w, client, output.value)
			case *find != "":
				return showMembers(ctx, w, client, *find, output.value)
			case *upstream != "":
				return showUpstream(ctx, w, client, *upstream, output.value)
			}
			return showStatus(ctx, w, client, output.value)
		}
		if !*watch {
			return show(cmd.OutOrStdout())
		}
		return redraw(cmd.Context(), cmd.OutOrStdout(), max(*interval, 100*time.Millisecond), show)
	})
}

func showStatus(ctx context.Context, w io.Writer, client *api.Client, format string) error {
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}
	var envoys api.Envoys
	if status.HasEnvoys {
		if envoys, err = client.Envoys(ctx); err != nil {
			return err
		}
	}
	if format == "json" {
		return printJSON(w, struct {
			api.Status
			Envoys []api.Envoy `json:"envoys,omitempty"`
		}{status, envoys.Envoys})
	}
	mesh, err := client.Mesh(ctx)
	if err != nil {
		return err
	}
	diagnosis := make(chan api.Diagnosis, 1)
	go func() { diagnosis <- quickDiagnosis(ctx, client, mesh.Members) }()
	addTrafficTrouble(status.Upstreams, quickEndpointTraffic(ctx, client, len(mesh.Members)))
	addFailingRegions(status.Upstreams, <-diagnosis)
	return printStatus(w, status, mesh, envoys)
}

// quickDiagnosis returns the doctor's findings about a mesh with several regions. The result is empty if the mesh is
// large or slow to respond, or if the node refuses.
func quickDiagnosis(ctx context.Context, client *api.Client, members []api.MeshNode) api.Diagnosis {
	isElsewhere := func(m api.MeshNode) bool { return m.Node.Region != members[0].Node.Region }
	if len(members) > mostMembers || !slices.ContainsFunc(members, isElsewhere) {
		return api.Diagnosis{}
	}
	within, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	diagnosis, _ := client.Doctor(within)
	return diagnosis
}

// quickEndpointTraffic returns the requests of the whole mesh. If that is large or slow to respond, it returns those of
// the node, because the status must stay quick during an outage. The result is empty if the node refuses.
func quickEndpointTraffic(ctx context.Context, client *api.Client, members int) api.EndpointTraffic {
	if members <= mostMembers {
		within, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if traffic, err := client.EndpointTraffic(within, true); err == nil {
			return traffic
		}
	}
	traffic, _ := client.EndpointTraffic(ctx, false)
	return traffic
}

// redraw repeats show until ctx ends. It prints errors and continues, except for the
// first time.
func redraw(ctx context.Context, w io.Writer, every time.Duration, show func(io.Writer) error) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for first := true; ; first = false {
		var b strings.Builder
		if isTerminal(w) {
			b.WriteString("\x1b[H\x1b[2J")
		}
		switch err := show(&b); {
		case ctx.Err() != nil:
			return nil
		case err != nil && first:
			return err
		case err != nil:
			printf(&b, "%v\n", err)
		}
		if _, err := io.WriteString(w, b.String()); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func printStatus(w io.Writer, s api.Status, m api.Mesh, envoys api.Envoys) error {
	addMissingTrouble(s.Upstreams)
	t := newTable(w)
	build := s.Node.Version
	if s.Commit != "" {
		build += " (commit " + s.Commit + ")"
	}
	started := s.Node.StartedAt.Local().Format(time.DateTime)
	printf(t, "%s\t%s, region %s, weight %d, meshgw %s, up since %s\n",
		s.Node.Name, stateText(s.Node.State), s.Node.Region, s.Node.Weight, build, started)
	printNodeProblems(t, s)
	printMemberTrouble(t, m.Members)
	printUpstreamTrouble(t, s.Upstreams)
	printEnvoyTrouble(t, envoys)
	printf(t, "listen\t%s\n", listenersText(s.Listen))
	printf(t, "routes\tversion %d %s, %s overwritten, %s not served\n", s.Routes.Version, short(s.Routes.Digest),
		prose.Count(s.Routes.Conflicts, "edit"), prose.Count(len(s.Routes.Pending), "object"))
	printf(t, "load\tCPU %.0f %%, %d requests in flight, %.0f requests/s\n",
		100*s.Load.CPU, s.Load.Inflight, s.Load.RPS)
	if s.Routes.Trial != nil {
		printf(t, "trial\t%s\n", trialText(s.Routes.Trial))
	}
	printCertificates(t, s.Certificates, len(m.Members) > 1)
	printDNS(t, s.DNS)
	for _, source := range s.Sources {
		when := "at an unknown time"
		if !source.LastWrite.IsZero() {
			when = "at " + source.LastWrite.Local().Format(time.DateTime)
		}
		printf(t, "source\t%s owns %s, last wrote %s\n", source.Name, source.Owns(), when)
	}
	if len(envoys.Envoys) > 0 {
		printf(t, "envoys\t%d known\n", len(envoys.Envoys))
	}
	printFeatures(t, s)
	if s.MeshID != "" {
		printf(t, "mesh ID\t%s\n", s.MeshID)
	}
	printf(t, "\n")
	if len(m.Members) > mostMembers {
		printRegions(t, m.Members)
	} else {
		printMembers(t, worstFirst(m.Members, memberTrouble))
	}
	if len(s.Drift.Nodes) > 0 {
		printf(t, "\n")
		printDrift(t, s.Drift)
	}
	printUpstreams(t, worstFirst(s.Upstreams, upstreamTrouble), time.Now())
	return t.Flush()
}

// showDrift prints the nodes that drift, or may drift. If there are any, the exit code is 1.
func showDrift(ctx context.Context, w io.Writer, client *api.Client, format string) error {
	status, err := client.Status(ctx)
	if err != nil {
		return err
	}
	// A failed node stays in the member list for days, so it must not fail scripts while it has missed no change.
	isCutOff := status.Isolated && len(status.Drift.Unreachable) > 0
	mayDrift := len(status.Drift.Nodes)+len(status.Drift.Unknown) > 0 || isCutOff
	return failIf(mayDrift, show(w, format, status.Drift, func(w io.Writer, d api.Drift) error {
		if !mayDrift && len(d.Unreachable) == 0 {
			printf(w, "no drift: all nodes serve version %d %s\n", status.Routes.Version, short(status.Routes.Digest))
			return nil
		}
		if len(d.Unknown) > 0 {
			printf(w, "unknown: since it started, %s has not learned the route table of %s\n",
				status.Node.Name, strings.Join(d.Unknown, ", "))
		}
		if len(d.Unreachable) > 0 {
			printf(w, "unknown: %s serves version %d, but cannot reach %s, where the routes may have changed\n",
				status.Node.Name, status.Routes.Version, strings.Join(d.Unreachable, ", "))
		}
		t := newTable(w)
		if len(d.Nodes) > 0 {
			printDrift(t, d)
		}
		return t.Flush()
	}))
}

func printDrift(w io.Writer, d api.Drift) {
	printf(w, "DRIFT\tVERSION\tDIGEST\tBEHIND\tSINCE\tWHY\n")
	for _, n := range d.Nodes {
		since := n.Since.Local().Format(time.DateTime)
		printf(w, "%s\t%d\t%s\t%d\t%s\t%s\n",
			n.Name, n.RoutesVersion, short(n.RoutesDigest), n.VersionsBehind, since, driftReason(n))
	}
}

// stateText returns the word for the state of a node, the same as on the status page.
func stateText(state string) string {
	if state == api.StateShedding {
		return "overloaded"
	}
	return state
}

// driftReason says why a node is behind, with the time in the user's time zone.
func driftReason(n api.DriftNode) string {
	if !n.UnreachableSince.IsZero() {
		return "unreachable since " + n.UnreachableSince.Local().Format(time.DateTime)
	}
	return n.Reason
}

func listenersText(l api.Listen) string {
	var all []string
	listeners := []struct{ name, addr string }{
		{"http", l.HTTP},
		{"https", l.HTTPS},
		{"dns", l.DNS},
		{"mesh", l.Mesh},
		{"admin", l.Admin},
		{"gossip", l.Gossip},
		{"rpc", l.RPC},
	}
	for _, one := range listeners {
		if one.addr != "" {
			all = append(all, one.name+" "+one.addr)
		}
	}
	return strings.Join(all, ", ")
}

func millis(ms *float64) string {
	if ms == nil {
		return "-"
	}
	return fmt.Sprintf("%.1f ms", *ms)
}

// short returns enough of a digest to compare it by eye.
func short(digest string) string { return orDash(digest[:min(len(digest), 12)]) }

func orDash(text string) string { return cmp.Or(text, "-") }

func isTerminal(w io.Writer) bool {
	if _, ok := w.(*colorWriter); ok {
		return true
	}
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}
