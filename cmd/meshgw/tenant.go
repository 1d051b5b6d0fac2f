package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func tenantCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "tenant",
		Short: "Manage stored tenants, their plans and their API keys",
		Long: `Stored tenants are the customers of an API. The mesh keeps them apart from the route
table, so that deploys and rollbacks do not affect them. A stored tenant can use the
routes whose 'plans' list its plan.`,
		Example: `  meshgw tenant create acme --plan free
  meshgw tenant put acme --plan pro
  meshgw tenant show acme`,
	},
		tenantCreateCommand(), tenantPutCommand(), tenantShowCommand(), tenantListCommand(), tenantKeyCommand(),
		tenantSuspendCommand(), tenantResumeCommand(), tenantRemoveCommand(), tenantExportCommand(),
		tenantImportCommand(), tenantUsageCommand(), tenantHistoryCommand(), tenantExtraCommand(), tenantResetCommand(),
		tenantCreditsCommand(),
	)
}

func tenantCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a tenant and print its first API key",
		Long: `The command fails if the name is taken. Two nodes can accept the same name at the same
moment, so use your application's own ID of the customer as the name.

Standard output has only the new key. The mesh stores its hash, so the key cannot be
shown again.`,
		Example: "  meshgw tenant create acme --plan free --key-name ci --wait all",
		Args:    cobra.ExactArgs(1),
	}
	var ask api.TenantSignUp
	cmd.Flags().StringVar(&ask.Plan, "plan", "", "name of the plan (required)")
	cmd.Flags().StringVar(&ask.Priority, "priority", "",
		"priority for load shedding: critical, high, normal or low (default: the route's priority)")
	billingDay := addBillingDayFlag(cmd)
	quotas := addQuotaFlags(cmd)
	cmd.Flags().StringVar(&ask.Cell, "cell", "", "`NAME` of the cell, which routes map to an upstream")
	regions := addRegionsFlag(cmd)
	addKeyFlags(cmd, &ask.Key, "key-name")
	create := func(client *api.Client, args []string, o api.TenantOptions) (api.TenantChange, error) {
		if err := checkKeyFlags(cmd); err != nil {
			return api.TenantChange{}, err
		}
		var err error
		if ask.Quotas, err = quotas(); err != nil {
			return api.TenantChange{}, err
		}
		ask.BillingDay = billingDay()
		ask.Regions = regions()
		return client.CreateTenant(cmd.Context(), args[0], ask, o)
	}
	return withTenantChange(cmd, create, func(c api.TenantChange) {
		printf(cmd.ErrOrStderr(), "created tenant %s with %s\n", c.Tenant.Name, describeSettings(c.Tenant))
		printNewKey(cmd, c)
	})
}

func tenantPutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "put NAME",
		Short: "Create a tenant, or change its plan, cell or other settings",
		Long: `With --from, a new plan or new own quotas begin later. A tenant can have one pending
change of its plan and one of its own quotas. Any later change of the same setting
cancels the pending change, even if it repeats today's value.`,
		Example: `  meshgw tenant put acme --plan pro
  meshgw tenant put acme --plan free --from period-end
  meshgw tenant put acme --priority high
  meshgw tenant put acme --quota calls=2000000 --overage calls=500000
  meshgw tenant put acme --cell c2 --regions eu,uk --wait all`,
		Args: cobra.ExactArgs(1),
	}
	plan := cmd.Flags().String("plan", "", "name of the plan, which a new tenant needs")
	priority := cmd.Flags().String("priority", "",
		"priority for load shedding: critical, high, normal, low, or '' for the route's priority")
	billingDay := addBillingDayFlag(cmd)
	quotas := addQuotaFlags(cmd)
	cell := cmd.Flags().String("cell", "", "`NAME` of the cell, which routes map to an upstream, or '' for none")
	regions := addRegionsFlag(cmd)
	from := cmd.Flags().String("from", "",
		"`WHEN` the plan and the own quotas begin: period-end, a date in UTC, or a time (default: now)")
	ifExists := cmd.Flags().Bool("if-exists", false, "fail instead of creating the tenant")
	put := func(client *api.Client, args []string, o api.TenantOptions) (api.TenantChange, error) {
		ask := api.TenantRequest{Plan: *plan, BillingDay: billingDay(), Regions: regions(), IfExists: *ifExists}
		var err error
		if ask.Quotas, err = quotas(); err != nil {
			return api.TenantChange{}, err
		}
		ask.From = *from
		if cmd.Flags().Changed("from") && *from == "" {
			return api.TenantChange{}, fmt.Errorf("%w: --from is empty: expected period-end or a date", errUsage)
		}
		if cmd.Flags().Changed("cell") {
			ask.Cell = cell
		}
		if cmd.Flags().Changed("priority") {
			ask.Priority = priority
		}
		return client.PutTenant(cmd.Context(), args[0], ask, o)
	}
	return withTenantChange(cmd, put, func(c api.TenantChange) {
		if c.Created {
			printf(cmd.OutOrStdout(), "created tenant %s with %s\n", c.Tenant.Name, describeSettings(c.Tenant))
		} else {
			printf(cmd.OutOrStdout(), "tenant %s has %s\n", c.Tenant.Name, describeSettings(c.Tenant))
		}
		printOwnQuotas(cmd.OutOrStdout(), c.Tenant.Quotas)
		printPending(cmd.OutOrStdout(), c.Tenant.Pending)
	})
}

// describeSettings returns a text such as "the plan pro, the cell c1 and the regions eu,uk".
func describeSettings(t api.Tenant) string {
	plan := "the plan " + t.Plan
	regions := "the regions " + strings.Join(t.Regions, ",")
	switch {
	case t.Cell != "" && len(t.Regions) > 0:
		return plan + ", the cell " + t.Cell + " and " + regions
	case t.Cell != "":
		return plan + " and the cell " + t.Cell
	case len(t.Regions) > 0:
		return plan + " and " + regions
	}
	return plan
}

// addRegionsFlag returns a function that returns the value of the flag, or nil if the flag is not set.
func addRegionsFlag(cmd *cobra.Command) func() *[]string {
	regions := cmd.Flags().StringSlice("regions", nil,
		"the only `REGIONS` whose endpoints get the tenant's requests, separated by commas, or '' for all")
	return func() *[]string {
		if !cmd.Flags().Changed("regions") {
			return nil
		}
		names := []string{} // null would keep the tenant's regions
		for _, name := range *regions {
			names = append(names, strings.TrimSpace(name))
		}
		return &names
	}
}

// addBillingDayFlag returns a function that returns the value of the flag, or nil if the flag is not set.
func addBillingDayFlag(cmd *cobra.Command) func() *int {
	day := cmd.Flags().Int("billing-day", 0, "`DAY` from 1 to 31 on which the tenant's monthly quotas start again")
	return func() *int {
		if !cmd.Flags().Changed("billing-day") {
			return nil
		}
		return day
	}
}

func tenantSuspendCommand() *cobra.Command {
	return tenantAction(&cobra.Command{
		Use:     "suspend NAME",
		Short:   "Reject the requests of a tenant with 403, but keep its keys",
		Example: "  meshgw tenant suspend acme",
	}, (*api.Client).SuspendTenant, "tenant %s is suspended\n")
}

func tenantResumeCommand() *cobra.Command {
	return tenantAction(&cobra.Command{
		Use:     "resume NAME",
		Short:   "End the suspension of a tenant",
		Example: "  meshgw tenant resume acme",
	}, (*api.Client).ResumeTenant, "tenant %s is active\n")
}

func tenantRemoveCommand() *cobra.Command {
	return tenantAction(&cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a tenant with all its keys",
		Long:    "A new tenant with the same name inherits no keys, credits, counts or cached responses.",
		Example: "  meshgw tenant remove acme",
	}, (*api.Client).RemoveTenant, "removed tenant %s\n")
}

type tenantCall func(*api.Client, context.Context, string, api.TenantOptions) (api.TenantChange, error)

// tenantAction makes cmd a call that takes only the name of a tenant. done is the format of its output.
func tenantAction(cmd *cobra.Command, call tenantCall, done string) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	change := func(client *api.Client, args []string, o api.TenantOptions) (api.TenantChange, error) {
		return call(client, cmd.Context(), args[0], o)
	}
	return withTenantChange(cmd, change, func(c api.TenantChange) { printf(cmd.OutOrStdout(), done, c.Tenant.Name) })
}

// tenantChange makes the call for a command's arguments, of which the first is the tenant.
type tenantChange func(client *api.Client, args []string, o api.TenantOptions) (api.TenantChange, error)

// withTenantChange makes change the action of cmd. report prints its result as text.
func withTenantChange(cmd *cobra.Command, change tenantChange, report func(api.TenantChange)) *cobra.Command {
	options := addTenantWaitFlags(cmd)
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := checkTenantName(args[0]); err != nil {
			return err
		}
		result, err := change(client, args, *options)
		if err != nil {
			return asUsageError(err)
		}
		printWarnings(cmd.ErrOrStderr(), strings.Join(result.Warnings, "\n"))
		if output.value == "text" {
			report(result)
		} else if err := printJSON(cmd.OutOrStdout(), result); err != nil {
			return err
		}
		return lateNodesError(result.Wait)
	})
}

// checkTenantName rejects an argument that would change the path of the call.
func checkTenantName(name string) error {
	if strings.Trim(name, ".") == "" {
		return fmt.Errorf("%w: expected the name of a tenant, got %q", errUsage, name)
	}
	return nil
}

func addTenantWaitFlags(cmd *cobra.Command) *api.TenantOptions {
	var o api.TenantOptions
	addWaitFlags(cmd, &o.Wait, &o.Timeout, "have the change")
	return &o
}

// lateNodesError returns an error if --wait has ended too early.
func lateNodesError(w *api.TenantWait) error {
	if w.Done() {
		return nil
	}
	return unconfirmedError(api.Confirmations(*w))
}

func tenantShowCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "show NAME",
		Short:   "Show the plan, the state and the keys of a tenant",
		Example: "  meshgw tenant show acme\n  meshgw tenant show acme -o json",
		Args:    cobra.ExactArgs(1),
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := checkTenantName(args[0]); err != nil {
			return err
		}
		tenant, err := client.Tenant(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		return show(cmd.OutOrStdout(), output.value, tenant, printTenant)
	})
}

func printTenant(w io.Writer, tenant api.Tenant) error {
	if err := printTenants(w, []api.Tenant{tenant}); err != nil {
		return err
	}
	if tenant.BillingDay != 0 || tenant.Cell != "" || len(tenant.Regions)+len(tenant.Quotas)+len(tenant.Pending) > 0 {
		printf(w, "\n")
	}
	if tenant.BillingDay != 0 {
		printf(w, "billing day: %d\n", tenant.BillingDay)
	}
	printOwnQuotas(w, tenant.Quotas)
	if tenant.Cell != "" {
		printf(w, "cell: %s\n", tenant.Cell)
	}
	if len(tenant.Regions) > 0 {
		printf(w, "regions: %s\n", strings.Join(tenant.Regions, ","))
	}
	printPending(w, tenant.Pending)
	if err := printTenantKeys(w, tenant); err != nil {
		return err
	}
	return printRevokedKeys(w, tenant.RevokedKeys)
}

func printRevokedKeys(w io.Writer, keys []api.RevokedTenantKey) error {
	if len(keys) == 0 {
		return nil
	}
	printf(w, "\n")
	t := newTable(w)
	printf(t, "REVOKED KEY\tREVOKED\n")
	for _, key := range keys {
		printf(t, "%s\t%s\n", key.Name, key.Revoked.Format(time.RFC3339))
	}
	return t.Flush()
}

func printTenantKeys(w io.Writer, tenant api.Tenant) error {
	if len(tenant.Keys) == 0 {
		return nil
	}
	printf(w, "\n")
	t := newTable(w)
	hasScopes := slices.ContainsFunc(tenant.Keys, func(key api.TenantKey) bool { return key.Scopes != nil })
	printf(t, "KEY\tCREATED\tEXPIRES")
	if hasScopes {
		printf(t, "\tSCOPES")
	}
	printf(t, "\n")
	for _, key := range tenant.Keys {
		expires := "never"
		if !key.Expires.IsZero() {
			expires = key.Expires.Format(time.RFC3339)
		}
		if key.Expired {
			expires += " (expired)"
		}
		printf(t, "%s\t%s\t%s", key.Name, key.Created.Format(time.RFC3339), expires)
		switch {
		case key.Scopes != nil:
			printf(t, "\t%s", strings.Join(*key.Scopes, ","))
		case hasScopes:
			printf(t, "\t(all routes)")
		}
		printf(t, "\n")
	}
	return t.Flush()
}

func tenantListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list [TEXT]",
		Short:   "List the stored tenants, or those whose name contains a text",
		Example: "  meshgw tenant list\n  meshgw tenant list acme\n  meshgw tenant list --plan pro -o json",
		Args:    cobra.MaximumNArgs(1),
	}
	query := api.TenantQuery{Limit: api.MaxTenantBatch}
	cmd.Flags().StringVar(&query.Plan, "plan", "", "list only the tenants with this plan")
	cmd.Flags().StringVar(&query.Cell, "cell", "", "list only the tenants in the cell with this `NAME`")
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		query.Search = strings.Join(args, "")
		all := []api.Tenant{}
		for {
			page, err := client.Tenants(cmd.Context(), query)
			if err != nil {
				return err
			}
			all = append(all, page.Tenants...)
			if page.Next == "" {
				return show(cmd.OutOrStdout(), output.value, all, printTenants)
			}
			query.After = page.Next
		}
	})
}

func printTenants(w io.Writer, tenants []api.Tenant) error {
	if len(tenants) == 0 {
		printf(w, "no stored tenants found\n")
		return nil
	}
	t := newTable(w)
	printf(t, "TENANT\tPLAN\tSTATE\tPRIORITY\tKEYS\tCREATED\n")
	for _, tenant := range tenants {
		state := "active"
		if tenant.Suspended {
			state = "suspended"
		}
		printf(t, "%s\t%s\t%s\t%s\t%d\t%s\n",
			tenant.Name, tenant.Plan, state, orDash(tenant.Priority), len(tenant.Keys),
			tenant.Created.Format(time.RFC3339))
	}
	return t.Flush()
}
