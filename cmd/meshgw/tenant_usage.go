package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota/billing"
)

func tenantUsageCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "usage {NAME | --all}",
		Short: "Show what one tenant or all tenants have used of their quotas",
		Long: `usage lists the hourly, daily and monthly limits that count by tenant alone, on the routes
that admit the tenant. It works for stored tenants and for the tenants of route files.

The amounts can be about ten seconds old. Hourly and daily limits refill continuously.
A monthly quota starts again at the time in the column RESETS. REMAINING includes the
prepaid credits that the tenant can use.

With --all or --month, it lists the statements of monthly quotas, with a row for each
tenant, limit and rate that was used. A period belongs to the month of its last day. The mesh
keeps 13 months. If the list may lack requests, the command prints it and exits with status 1.`,
		Example: `  meshgw tenant usage acme
  meshgw tenant usage acme --month 2027-01 -o json
  meshgw tenant usage --all --month 2027-01 -o csv`,
		Args: cobra.MaximumNArgs(1),
	}
	all := cmd.Flags().Bool("all", false, "list all tenants")
	month := cmd.Flags().String("month", "", "show the periods that end in this month, as `YYYY-MM`")
	output := addOutputFlag(cmd, "text", "json", "csv")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if _, err := billing.ParseMonth(*month); err != nil && cmd.Flags().Changed("month") {
			return fmt.Errorf("%w: --month: %w", errUsage, err)
		}
		if *all == (len(args) == 1) {
			return fmt.Errorf("%w: give either the name of a tenant or --all", errUsage)
		}
		if *all {
			return showAllUsage(cmd, client, *month, output.value)
		}
		if err := checkTenantName(args[0]); err != nil {
			return err
		}
		if *month != "" {
			return showMonthOfTenant(cmd, client, args[0], *month, output.value)
		}
		if output.value == "csv" {
			return fmt.Errorf("%w: the format csv needs --all or --month", errUsage)
		}
		usage, err := client.TenantUsage(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		printWarnings(cmd.ErrOrStderr(), strings.Join(usage.Warnings, "\n"))
		return show(cmd.OutOrStdout(), output.value, usage, printTenantUsage)
	})
}

func showAllUsage(cmd *cobra.Command, client *api.Client, month, format string) error {
	list, err := allTenantUsage(cmd.Context(), client, month)
	if err != nil {
		return err
	}
	if format == "csv" {
		err = writeUsageCSV(cmd.OutOrStdout(), list)
	} else {
		err = show(cmd.OutOrStdout(), format, list, printUsageList)
	}
	// The messages come last, so that a long list does not hide them.
	printUnlistedUsage(cmd.ErrOrStderr(), list.Unlisted)
	for _, note := range list.Notes {
		printf(cmd.ErrOrStderr(), "note: %s\n", note)
	}
	printWarnings(cmd.ErrOrStderr(), strings.Join(list.Warnings, "\n"))
	return cmp.Or(err, checkComplete(list))
}

func showMonthOfTenant(cmd *cobra.Command, client *api.Client, name, month, format string) error {
	usage, err := client.TenantUsageIn(cmd.Context(), name, month)
	if err != nil {
		return err
	}
	printWarnings(cmd.ErrOrStderr(), strings.Join(usage.Warnings, "\n"))
	list := usageAsList(usage)
	switch format {
	case "json":
		err = printJSON(cmd.OutOrStdout(), usage)
	case "csv":
		err = writeUsageCSV(cmd.OutOrStdout(), list)
	default:
		err = printUsageList(cmd.OutOrStdout(), list)
	}
	return cmp.Or(err, checkComplete(list))
}

// checkComplete keeps a script from billing by a list that may lack requests.
func checkComplete(list api.TenantUsagePage) error {
	if list.Incomplete {
		return fmt.Errorf("the statements of %s are incomplete", list.Month)
	}
	return nil
}

func tenantExtraCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "extra NAME LIMIT AMOUNT",
		Short: "Raise a tenant's monthly quota for the current period",
		Long: `extra sets how much the tenant may use beyond a monthly quota that counts by tenant alone.
What the tenant has used stays in its usage. The amount ends with the current period.
What is left of it follows the tenant to another plan.

The amount replaces an earlier amount, so the command can be repeated. 0 removes it.`,
		Example: "  meshgw tenant extra acme calls 5000",
		Args:    cobra.ExactArgs(3),
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := checkTenantName(args[0]); err != nil {
			return err
		}
		amount, err := strconv.ParseInt(args[2], 10, 64)
		if err != nil || amount < 0 {
			return fmt.Errorf("%w: AMOUNT: expected a whole number, such as 5000, got %q", errUsage, args[2])
		}
		quota, err := client.SetTenantExtra(cmd.Context(), args[0], args[1], amount)
		if err != nil {
			return asUsageError(err)
		}
		return show(cmd.OutOrStdout(), output.value, quota, func(w io.Writer, q api.TenantQuota) error {
			printf(w, "tenant %s has a quota of %d for %s until %s, of which %d are extra\n",
				args[0], q.Limit, q.Name, q.Resets.Format(time.RFC3339), q.Extra)
			return nil
		})
	})
}

func tenantResetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "reset NAME LIMIT",
		Short: "Give a tenant its whole quota of one limit again",
		Long: `The limit must count by tenant alone. What the tenant has used of a monthly quota stays on
its statement, in a row of its own. Unlike 'meshgw limits reset', the command also works with
the role tenants.`,
		Example: "  meshgw tenant reset acme calls",
		Args:    cobra.ExactArgs(2),
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := checkTenantName(args[0]); err != nil {
			return err
		}
		reset, err := client.ResetTenantQuota(cmd.Context(), args[0], api.TenantQuotaReset{Limit: args[1]})
		if err != nil {
			return asUsageError(err)
		}
		return show(cmd.OutOrStdout(), output.value, reset, func(w io.Writer, reset api.LimitReset) error {
			printf(w, "tenant %s has its whole quota of %s again\n", args[0], reset.Limit)
			return nil
		})
	})
}

func printTenantUsage(w io.Writer, usage api.TenantUsage) error {
	if len(usage.Limits) == 0 {
		printf(w, "tenant %s has no hourly, daily or monthly limit that counts by tenant alone\n", usage.Tenant)
		return nil
	}
	t := newTable(w)
	printf(t, "NAME\tRATE\tCOUNTS\tLIMIT\tUSED\tREMAINING\tRESETS\n")
	for _, q := range usage.Limits {
		resets := "-"
		if !q.Resets.IsZero() {
			resets = q.Resets.Format(time.RFC3339)
		}
		printf(t, "%s\t%s\t%s\t%d\t%d\t%d\t%s\n", q.Name, q.Rate, countedBy(q), q.Limit, q.Used, q.Remaining, resets)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, q := range usage.Limits {
		if c := q.Credits.Totals; c != nil {
			printf(w, "credits: %s\n", describeCredits(q.Name, *c))
		}
	}
	return nil
}

// countedBy describes what a quota counts.
func countedBy(q api.TenantQuota) string {
	counts := cmp.Or(q.Cost, "requests")
	if q.Scope == "node" {
		counts += " at this node"
	}
	if q.Shadow {
		counts += " (shadow mode)"
	}
	return counts
}
