package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/printable"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func requestsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "requests",
		Short: "List recent requests of all nodes",
		Long: `requests lists the newest requests that meet all conditions, with the last request at the
bottom. Pass an ID from the list to meshgw trace to see the details of that request.

Nodes keep their records in memory. They keep rejected and slow requests for longer than
other requests, and server errors apart from both. The end of the list says how far back
the records go, and which nodes did not respond.

--status takes a status such as 429, a class such as 5xx, or "failed". That word selects what
all views count as errors: server errors, also those of gRPC, incomplete responses, and
requests whose client gave up waiting.

With --follow, the command prints new requests every second until you press Ctrl-C. With
-o json, it then prints one request on each line.`,
		Example: "  meshgw requests --tenant hooli --status 429 --since 10m\n  meshgw requests --route orders --status 5xx --follow\n" +
			"  meshgw requests --upstream search --slower-than 2s\n  meshgw requests --error no_route",
		Args: cli.NoArgs,
	}
	var f api.RequestFilter
	flags := cmd.Flags()
	flags.StringVar(&f.Route, "route", "", "list only the requests of this route")
	flags.StringVar(&f.Upstream, "upstream", "", "list only the requests for this upstream")
	flags.StringVar(&f.Region, "region", "", "list only the requests that clients sent to the nodes of this region")
	flags.StringVar(&f.Tenant, "tenant", "", "list only the requests of this tenant")
	flags.StringVar(&f.Client, "client", "", "list only the requests from this IP address or network")
	flags.StringVar(&f.Status, "status", "", "list only the requests with this status, such as 429, 5xx or failed")
	flags.StringVar(&f.Error, "error", "", "list only the requests with this error code, such as no_route")
	flags.DurationVar(&f.SlowerThan, "slower-than", 0, "list only the requests that took longer than this")
	flags.DurationVar(&f.Since, "since", 0, "list only the requests that ended within this time")
	flags.IntVar(&f.Limit, "limit", api.DefaultListedRequests,
		fmt.Sprintf("maximum number of requests to list, up to %d", api.MaxListedRequests))
	follow := flags.BoolP("follow", "f", false, "keep printing new requests")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		if f.Limit < 1 || f.Limit > api.MaxListedRequests {
			return fmt.Errorf("%w: --limit must be from 1 to %d", errUsage, api.MaxListedRequests)
		}
		if *follow {
			feed := requestFeed{out: cmd.OutOrStdout(), notices: cmd.ErrOrStderr(), asJSON: output.value == "json"}
			return asFilterError(feed.follow(cmd.Context(), client, f))
		}
		list, err := client.Requests(cmd.Context(), f, true)
		if err != nil {
			return asFilterError(err)
		}
		return show(cmd.OutOrStdout(), output.value, list, printRequests)
	})
}

// asFilterError makes a usage error of a condition that the node has rejected.
func asFilterError(err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok && p.IsBadRequest() {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return err
}

// requestsCommandFor returns the command that lists the requests of a query of GET /v1/requests.
func requestsCommandFor(query string) string {
	conditions, _ := url.ParseQuery(query) // after an error, ParseQuery still returns the valid conditions
	words := []string{"meshgw", "requests"}
	for _, name := range slices.Sorted(maps.Keys(conditions)) {
		if name != "since" { // the newest requests are listed anyway
			flag := "--" + printable.ShellWord(strings.ReplaceAll(name, "_", "-"))
			words = append(words, flag, printable.ShellWord(conditions.Get(name)))
		}
	}
	return strings.Join(words, " ")
}

const requestColumns = "TIME\tNODE\tSTATUS\tDURATION\tROUTE\tTENANT\tCLIENT\tENDPOINT\tID\tREQUEST\n"

func printRequests(w io.Writer, list api.RequestList) error {
	if len(list.Requests) == 0 {
		printf(w, "no request on record matches\n")
	} else {
		t := newTable(w)
		printf(t, requestColumns)
		for _, r := range slices.Backward(list.Requests) {
			printRequest(t, r)
		}
		if err := t.Flush(); err != nil {
			return err
		}
	}
	printf(w, "\n")
	if list.More {
		printf(w, "older requests match too: add conditions, or raise --limit\n")
	}
	printHorizons(w, list.Nodes)
	printUnanswered(w, list.Unanswered)
	return nil
}

func printRequest(t io.Writer, r api.ListedRequest) {
	status := strconv.Itoa(r.Status)
	if why := cmp.Or(r.Error, r.GRPCStatus); why != "" {
		status += " " + why
	}
	endpoint := "-"
	if n := len(r.Attempts); n > 0 {
		endpoint = r.Attempts[n-1].Endpoint
	}
	key := ""
	if r.KeyName != "" {
		key = " (key " + r.KeyName + ")"
	}
	printf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s %s%s%s\n", r.Time.Local().Format(time.DateTime), r.Node, status,
		durationText(r.DurationMS),
		orDash(r.Route), orDash(r.Tenant), r.ClientIP, endpoint, r.RequestID, r.Method, r.Host, r.Path, key)
}

// printHorizons says how far back the records go. In a large mesh, it names the nodes with the shortest records.
func printHorizons(w io.Writer, nodes []api.RequestHorizon) {
	const most = 10
	if len(nodes) > most {
		slices.SortStableFunc(nodes, func(a, b api.RequestHorizon) int {
			return cmp.Compare(a.AllSeconds, b.AllSeconds)
		})
	}
	age := func(seconds float64) time.Duration { return time.Duration(seconds) * time.Second }
	for _, n := range nodes[:min(len(nodes), most)] {
		printf(
			w,
			"the records of %s go back %v for all requests, %v for rejected and slow requests, and %v for server errors\n",
			n.Node,
			age(n.AllSeconds),
			age(n.RejectedSeconds),
			age(n.FailedSeconds),
		)
	}
	if more := len(nodes) - most; more > 0 {
		printf(w, "-o json also has the records' age for %s\n", prose.Count(more, "more node"))
	}
}
