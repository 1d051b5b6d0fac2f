package main

import (
	"cmp"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func tenantUsageCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "usage NAME",
		Short: "Show what a tenant has used of its quotas",
		Long: `usage lists the hourly, daily and monthly limits that count by tenant alone, on the routes
that admit the tenant. It works for stored tenants and for the tenants of route files.

The amounts can be about ten seconds old, and include failed requests. Hourly and daily
limits refill continuously. A monthly quota starts again at the time in the column RESETS.`,
		Example: "  meshgw tenant usage acme\n  meshgw tenant usage acme -o json",
		Args:    cobra.ExactArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := checkTenantName(args[0]); err != nil {
			return err
		}
		usage, err := client.TenantUsage(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return show(cmd.OutOrStdout(), output.value, usage, printTenantUsage)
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
		counts := cmp.Or(q.Cost, "requests")
		if q.Scope == "node" {
			counts += " at this node"
		}
		if q.Shadow {
			counts += " (shadow mode)"
		}
		resets := "-"
		if !q.Resets.IsZero() {
			resets = q.Resets.Format(time.RFC3339)
		}
		printf(t, "%s\t%s\t%s\t%d\t%d\t%d\t%s\n", q.Name, q.Rate, counts, q.Limit, q.Used, q.Remaining, resets)
	}
	return t.Flush()
}
