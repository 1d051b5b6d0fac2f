package main

import (
	"context"
	"encoding/csv"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// allTenantUsage joins all pages of a month's usage. An empty month means the current month.
func allTenantUsage(ctx context.Context, client *api.Client, month string) (api.TenantUsagePage, error) {
	all := api.TenantUsagePage{Month: month, Rows: []api.TenantUsageRow{}}
	for {
		page, err := client.AllTenantUsage(ctx, api.TenantUsageQuery{Month: all.Month, After: all.Next})
		if err != nil {
			return all, err
		}
		page.Rows = append(all.Rows, page.Rows...)
		if all.Incomplete && !page.Incomplete { // the earlier pages may still lack requests
			page.Incomplete = true
			page.Warnings = all.Warnings
		}
		all = page // the last page has the totals
		if all.Next == "" {
			return all, nil
		}
	}
}

// usageAsList returns a tenant's usage of one month in the form of the list of all tenants.
func usageAsList(usage api.TenantUsage) api.TenantUsagePage {
	list := api.TenantUsagePage{Month: usage.Month, Incomplete: usage.Incomplete}
	for _, q := range usage.Limits {
		list.Rows = append(list.Rows, api.TenantUsageRow{Tenant: usage.Tenant, TenantQuota: q})
	}
	return list
}

func printUsageList(w io.Writer, list api.TenantUsagePage) error {
	if len(list.Rows) == 0 {
		printf(w, "found no use of a monthly quota that counts by tenant alone\n")
		return nil
	}
	t := newTable(w)
	printf(t, "TENANT\tLIMIT\tPLAN\tRATE\tCOUNTS\tFROM\tUNTIL\tUSED\tRESET\n")
	for _, row := range list.Rows {
		reset := "no"
		if row.Reset {
			reset = "yes"
		}
		printf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%d\t%s\n",
			row.Tenant, row.Name, orDash(row.Plan), row.Rate, countedBy(row.TenantQuota),
			row.From.Format(time.DateOnly), row.Resets.Format(time.DateOnly), row.Used, reset)
	}
	return t.Flush()
}

// printUnlistedUsage prints the totals that belong to no row.
func printUnlistedUsage(w io.Writer, totals []api.UnlistedUsage) {
	for _, total := range totals {
		if total.Name == "" {
			printf(w, "not listed: %d used by unknown tenants\n", total.Used)
		} else {
			printf(w, "not listed: %d used of limit %s without a tenant\n", total.Used, total.Name)
		}
	}
}

func writeUsageCSV(w io.Writer, list api.TenantUsagePage) error {
	records := [][]string{
		{
			"tenant", "limit", "plan", "counts", "from", "until", "quota", "used", "reset", "incomplete",
			"extra", "overage", "since", "reconstructed", "estimated", "spans", "credits",
		},
	}
	for _, row := range list.Rows {
		since := ""
		if !row.Since.IsZero() {
			since = row.Since.Format(time.RFC3339)
		}
		records = append(records, []string{
			spreadsheetText(row.Tenant),
			spreadsheetText(row.Name),
			spreadsheetText(row.Plan),
			spreadsheetText(countedBy(row.TenantQuota)),
			row.From.Format(time.DateOnly),
			row.Resets.Format(time.DateOnly),
			strconv.FormatInt(row.Limit, 10),
			strconv.FormatInt(row.Used, 10),
			strconv.FormatBool(row.Reset),
			strconv.FormatBool(list.Incomplete),
			strconv.FormatInt(row.Extra, 10),
			strconv.FormatInt(row.Overage, 10),
			since,
			strconv.FormatBool(row.Reconstructed),
			strconv.FormatInt(row.Estimated, 10),
			formatSpans(row.Spans.List()),
			strconv.FormatInt(row.Credits.Drawn, 10),
		})
	}
	return csv.NewWriter(w).WriteAll(records)
}

// formatSpans returns each span as FROM/UNTIL, separated by spaces.
func formatSpans(spans []api.TenantSpan) string {
	var all []string
	for _, span := range spans {
		all = append(all, span.From.Format(time.RFC3339Nano)+"/"+span.Until.Format(time.RFC3339Nano))
	}
	return strings.Join(all, " ")
}

const monthNames = `(jan|feb|mar|apr|may|jun|jul|aug|sept?|oct|nov|dec|` +
	`january|february|march|april|june|july|august|september|october|november|december)`

var (
	// convertedCell matches what spreadsheets take for a formula, a number, a date or a truth value.
	convertedCell = regexp.MustCompile(`(?i)^([-=+@\s].*|[0-9][-0-9.]*(e-?[0-9]+)?|true|false|` +
		monthNames + `[-.]?[0-9][-0-9.]*|[0-9]+[-.]?` + monthNames + `[-0-9.]*)$`)

	// plainInteger matches the numbers that spreadsheets show and save as they were written.
	plainInteger = regexp.MustCompile(`^(0|[1-9][0-9]{0,10})$`)
)

// spreadsheetText puts an apostrophe before a text that a spreadsheet would change, such as 007 or 1e5.
func spreadsheetText(text string) string {
	if convertedCell.MatchString(text) && !plainInteger.MatchString(text) {
		return "'" + text
	}
	return text
}
