package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func limitsCommand() *cobra.Command {
	return cli.Group(
		&cobra.Command{Use: "limits", Short: "Show or reset the usage of limits", Example: "  meshgw limits show"},
		limitsShowCommand(),
		limitsResetCommand(),
	)
}

func limitsResetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reset LIMIT [NAME=VALUE... | HASH]",
		Short: "Give one client its whole quota again",
		Long: `reset gives one client the whole burst of a rate limit or a token limit again, on all nodes.
It does not affect other clients, other limits or concurrency.

Name the client by one NAME=VALUE for each part of the limit's key. NAME is client_ip,
tenant, route, claim:NAME or the name of a header in lower case. Alternatively, give the
hash in the KEY column of 'meshgw limits show'. A limit without a key needs neither.
The limit that belongs to a tenant is called tenant/NAME.`,
		Example: "  meshgw limits reset per-client client_ip=192.0.2.7\n  meshgw limits reset tokens tenant=acme\n" +
			"  meshgw limits reset per-key x-api-key=\"$API_KEY\"\n  meshgw limits reset tenant/acme",
		Args: cobra.MinimumNArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		request, err := limitResetRequest(args[0], args[1:])
		if err != nil {
			return err
		}
		reset, err := client.ResetLimit(cmd.Context(), request)
		if err != nil {
			return asUsageError(err)
		}
		if output.value == "json" {
			return printJSON(cmd.OutOrStdout(), reset)
		}
		printf(cmd.OutOrStdout(), "key %s has its whole quota of %s again\n", reset.Key, reset.Limit)
		return nil
	})
}

func limitResetRequest(limit string, words []string) (api.LimitResetRequest, error) {
	request := api.LimitResetRequest{Limit: limit, Subject: map[string]string{}}
	for _, word := range words {
		name, value, isPair := strings.Cut(word, "=")
		_, isRepeated := request.Subject[name]
		isHashAmongOthers := !isPair && len(words) > 1
		switch {
		case word == "" || isRepeated || isHashAmongOthers:
			const advice = "name one client, by one NAME=VALUE for each part of the limit's key or by one hash"
			return request, cli.Usage(errors.New(advice))
		case isPair:
			request.Subject[name] = value
		default:
			request.Key = word
		}
	}
	return request, nil
}

func limitsShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show [KEY]",
		Short: "Show each limit with its busiest keys",
		Long: `show prints the limits of the whole mesh, with the busiest keys first. A key is what a limit
counts separately, such as one client address or one tenant. KEY selects a limit by its
name, or selects keys by their hash or by a part of their subject. If KEY is tenant=NAME and
that tenant exists, only the keys of that tenant are shown.

Below each limit, the lines that begin with "rejected" name the tenants or client addresses
that it has rejected most often in the last minute.

The table of keys has these columns:

  KEY         The hash that identifies the key.
  SUBJECT     What the key counts, such as tenant=acme. It is - if the limit counts all
              requests together, or if the subject is unknown.
  KIND        rate or concurrency.
  HOME        The node that keeps the count for the key, and lends parts of the limit to
              the other nodes.
  MODE        normal, waiting, partitioned or isolated. If the mode is not normal, the next
              line gives the reason.
  LEASE       How much of the limit is lent to nodes, in requests per second or concurrent
              requests. It is - if no node has a lease.
  DEMAND      An estimate of how much clients ask for, including rejected requests, in the
              same unit.
  ADMITTED    The number of requests allowed since the key became active. For a concurrency
              limit, it is the number of requests in progress.
  WAITING     The number of requests that are waiting for a lease.
  REQUESTS/S  The measured rate over the last ten seconds, including rejected requests.

The lines below a key show the demand and the lease of each node that uses the key.

A monthly quota and a limit with a cost have the columns USED and LEFT. USED is what is spent
or reserved and has not refilled yet. A tenant in tenant_rates has its own limit, LIMIT@TENANT,
and a plan in plan_rates has LIMIT@plan:PLAN.

A value from a header or an Envoy descriptor may be a credential, so it is shown as a
short hash, such as x-api-key=(hidden:1f2e3d4c). Client addresses are shown in full.
With the role write, --show-values shows the descriptor values that the route file names.
To find the key for a value that you know, give the whole value as KEY.`,
		Example: "  meshgw limits show\n  meshgw limits show orders-per-tenant\n  meshgw limits show tenant=acme\n  meshgw limits show \"$API_KEY\"",
		Args:    cobra.MaximumNArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	showsValues := cmd.Flags().Bool("show-values", false, "show the descriptor values that the route file names")
	return withClient(cmd, func(client *api.Client, args []string) error {
		list := client.Limits
		if *showsValues {
			list = client.LimitsWithValues
		}
		limits, err := list(cmd.Context(), strings.Join(args, ""), true)
		if err != nil {
			return err
		}
		switch {
		case output.value == "json":
			err = printJSON(cmd.OutOrStdout(), limits)
		case len(limits) == 0 && len(args) == 0:
			printf(cmd.OutOrStdout(), "there are no limits\n")
		default:
			err = printLimits(cmd.OutOrStdout(), limits)
		}
		if err == nil && len(limits) == 0 && len(args) > 0 {
			return fmt.Errorf("there is no limit and no active key with the name %q", args[0])
		}
		return err
	})
}

// printLimits begins with the limits that reject the most requests now. The other limits keep their order.
func printLimits(w io.Writer, limits []api.LimitUse) error {
	slices.SortStableFunc(
		limits,
		func(a, b api.LimitUse) int { return cmp.Compare(rejectedRate(b), rejectedRate(a)) },
	)
	t := newTable(w)
	for i, l := range limits {
		if i > 0 {
			printf(t, "\n")
		}
		printf(t, "%s\t%s, scope %s, %s, %s allowed, %s\n", l.Name, limitText(l.Limit), l.Scope,
			prose.Count(l.Tracked, "active key"), prose.Count(int(l.Allowed), "request"), refusedText(l.Limit))
		for _, c := range l.Rejected {
			printf(t, "  rejected\t%s: %s in the last minute, %.1f/s\n",
				c.Subject(), prose.Count(c.Requests, "request"), c.RPS)
		}
		if l.Cost != "" || (l.IsMonthly() && l.Concurrency == 0) {
			printCostKeys(t, l)
		} else {
			printLimitKeys(t, l.Keys)
		}
		for _, u := range l.Unanswered {
			printf(t, "  not included: %s: %s\n", u.Node, u.Reason)
		}
	}
	return t.Flush()
}

func rejectedRate(l api.LimitUse) (rps float64) {
	for _, c := range l.Rejected {
		rps += c.RPS
	}
	return rps
}

func limitText(l api.Limit) string {
	var all []string
	if l.IsMonthly() {
		all = append(all, l.Rate)
	} else if l.Rate != "" {
		all = append(all, fmt.Sprintf("%s, burst %d", l.Rate, l.Burst))
	}
	if l.Cost != "" {
		all = append(all, "cost "+l.Cost)
	}
	if l.Weighted {
		all = append(all, "weighted")
	}
	if l.Concurrency > 0 {
		all = append(all, fmt.Sprintf("%d concurrent", l.Concurrency))
	}
	return strings.Join(all, ", ")
}

func refusedText(l api.Limit) string {
	if l.Shadow {
		return fmt.Sprintf("%d would be rejected (shadow mode)", l.WouldRefuse)
	}
	return fmt.Sprintf("%d rejected", l.Refused)
}

func printLimitKeys(t io.Writer, keys []api.LimitKey) {
	var aligned strings.Builder
	columns := newTable(&aligned)
	printf(columns, "SUBJECT\tKIND\tHOME\tMODE\tLEASE\tDEMAND\tADMITTED\tWAITING\tREQUESTS/S\n")
	for _, k := range keys {
		lease := "-"
		if k.Leased {
			lease = strconv.FormatFloat(k.Lease, 'f', 1, 64)
		}
		printf(columns, "%s\t%s\t%s\t%s\t%s\t%.1f\t%d\t%d\t%.1f\n",
			keySubject(k), k.Kind, orDash(k.Home), k.Mode, lease, k.Demand, k.Admitted, k.Waiting, k.Rate)
	}
	_ = columns.Flush() // a strings.Builder does not fail
	printKeyRows(t, keys, aligned.String())
}

// printCostKeys prints the keys of a monthly quota, or of a limit with a cost.
func printCostKeys(t io.Writer, l api.LimitUse) {
	var aligned strings.Builder
	columns := newTable(&aligned)
	printf(columns, "SUBJECT\tUSED\tLEFT\tHOME\tMODE\n")
	for i, k := range l.Keys {
		left := max(0, cmp.Or(k.Burst, l.Burst)-k.Used)
		printf(columns, "%s\t%d\t%d\t%s\t%s\n", keySubject(k), k.Used, left, orDash(k.Home), k.Mode)
		l.Keys[i].Users = nil // the nodes have no leased rates to show
	}
	_ = columns.Flush() // a strings.Builder does not fail
	printKeyRows(t, l.Keys, aligned.String())
}

// keySubject says who is counted, and for a regional limit also where.
func keySubject(k api.LimitKey) string {
	if k.Region == "" {
		return orDash(k.Of)
	}
	return strings.TrimSpace(k.Of + " in " + k.Region)
}

// printKeyRows prints a row for each key, followed by its details. aligned has the columns after the first, with their
// headings. They are a table of their own, because a line with fewer cells ends the columns of a table.
func printKeyRows(t io.Writer, keys []api.LimitKey, aligned string) {
	if len(keys) == 0 {
		return
	}
	rows := strings.Split(aligned, "\n")
	printf(t, "  KEY\t%s\n", rows[0])
	for i, k := range keys {
		printf(t, "  %s\t%s\n", k.Key, rows[i+1])
		printKeyDetails(t, k)
	}
}

func printKeyDetails(t io.Writer, k api.LimitKey) {
	if k.Why != "" {
		printf(t, "    reason\t%s\n", k.Why)
	}
	for _, u := range k.Users {
		state := ""
		if u.Silent {
			state = ", reports missing"
		}
		printf(t, "    %s\tdemand %.1f, lease %.1f, last report %.1f s ago%s\n",
			orDash(u.Node), u.Demand, u.Lease, u.AgeMS/1000, state)
	}
}
