package main

import (
	"context"
	"encoding/csv"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func tenantHistoryCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "history [NAME]",
		Short: "Show when stored tenants had which plans and own quotas",
		Long: `Each row is a span of time in which a tenant's plan and own quotas did not change.
Prorate invoices from these spans. The mesh keeps them for 15 months, also for removed
tenants. If --until is in the future, the spans follow the pending changes.`,
		Example: `  meshgw tenant history acme
  meshgw tenant history --all --from 2027-01-01 --until 2027-02-01 -o csv`,
		Args: cobra.MaximumNArgs(1),
	}
	var query api.TenantHistoryQuery
	all := cmd.Flags().Bool("all", false, "show the history of all stored tenants")
	cmd.Flags().StringVar(&query.From, "from", "",
		"`WHEN` the history begins, as a date in UTC or a time (default: 13 months before --until)")
	cmd.Flags().StringVar(&query.Until, "until", "",
		"`WHEN` the history ends, as a date in UTC or a time, which is not included (default: now)")
	output := addOutputFlag(cmd, "text", "json", "csv")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if *all == (len(args) == 1) {
			return fmt.Errorf("%w: give either the name of a tenant or --all", errUsage)
		}
		for _, flag := range []string{"from", "until"} {
			if f := cmd.Flags().Lookup(flag); f.Changed && f.Value.String() == "" {
				return fmt.Errorf("%w: --%s is empty: expected a date or a time", errUsage, flag)
			}
		}
		history, err := fetchTenantHistory(cmd.Context(), client, args, query)
		if err != nil {
			return asUsageError(err)
		}
		if output.value == "csv" {
			return writeHistoryCSV(cmd.OutOrStdout(), history)
		}
		return show(cmd.OutOrStdout(), output.value, history, printTenantHistory)
	})
}

// fetchTenantHistory returns the history of the tenant in args, or joins the pages of all tenants.
func fetchTenantHistory(
	ctx context.Context, client *api.Client, args []string, q api.TenantHistoryQuery,
) (api.TenantHistory, error) {
	if len(args) == 1 {
		if err := checkTenantName(args[0]); err != nil {
			return api.TenantHistory{}, err
		}
		return client.TenantHistory(ctx, args[0], q)
	}
	all, err := client.AllTenantHistory(ctx, q)
	// The defaults follow the clock, and all pages must cover the same time.
	q.From = all.From.Format(time.RFC3339Nano)
	q.Until = all.Until.Format(time.RFC3339Nano)
	for err == nil && all.Next != "" {
		var page api.TenantHistory
		q.After = all.Next
		page, err = client.AllTenantHistory(ctx, q)
		all.Spans = append(all.Spans, page.Spans...)
		all.Next = page.Next
	}
	return all, err
}

func printTenantHistory(w io.Writer, history api.TenantHistory) error {
	if len(history.Spans) == 0 {
		printf(w, "found no stored tenant from %s until %s\n",
			history.From.Format(time.RFC3339), history.Until.Format(time.RFC3339))
		return nil
	}
	t := newTable(w)
	printf(t, "TENANT\tPLAN\tQUOTAS\tOVERAGE\tFROM\tUNTIL\tRECONSTRUCTED\n")
	for _, span := range history.Spans {
		reconstructed := "no"
		if span.Reconstructed {
			reconstructed = "yes"
		}
		quotas, overage := listOwnAmounts(span.Quotas)
		printf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", span.Tenant, span.Plan, orDash(quotas), orDash(overage),
			span.From.Format(time.RFC3339), span.Until.Format(time.RFC3339), reconstructed)
	}
	return t.Flush()
}

func writeHistoryCSV(w io.Writer, history api.TenantHistory) error {
	records := [][]string{{"tenant", "tenant_id", "plan", "quotas", "from", "until", "reconstructed", "overage"}}
	for _, span := range history.Spans {
		quotas, overage := listOwnAmounts(span.Quotas)
		records = append(records, []string{
			spreadsheetText(span.Tenant),
			spreadsheetText(span.TenantID),
			spreadsheetText(span.Plan),
			quotas,
			span.From.Format(time.RFC3339Nano),
			span.Until.Format(time.RFC3339Nano),
			strconv.FormatBool(span.Reconstructed),
			overage,
		})
	}
	return csv.NewWriter(w).WriteAll(records)
}

// listOwnAmounts returns two lists of LIMIT=AMOUNT, separated by spaces.
func listOwnAmounts(own map[string]api.OwnQuota) (quotas, overage string) {
	var sizes, caps []string
	for _, limit := range slices.Sorted(maps.Keys(own)) {
		if size := own[limit].Quota; size != nil {
			sizes = append(sizes, fmt.Sprintf("%s=%d", limit, *size))
		}
		if amount := own[limit].Overage; amount != nil {
			caps = append(caps, fmt.Sprintf("%s=%d", limit, *amount))
		}
	}
	return strings.Join(sizes, " "), strings.Join(caps, " ")
}

func printPending(w io.Writer, pending []api.PendingChange) {
	for _, c := range pending {
		prefix := "pending from " + c.From.Format(time.RFC3339)
		if c.Plan != "" {
			printf(w, "%s: plan %s\n", prefix, c.Plan)
		}
		if c.Quotas == nil {
			continue
		}
		quotas, overage := listOwnAmounts(*c.Quotas)
		if quotas == "" {
			quotas = "none"
		}
		if overage != "" {
			quotas += ", own overage " + overage
		}
		printf(w, "%s: own quotas %s\n", prefix, quotas)
	}
}
