package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func tenantCreditsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "credits NAME LIMIT",
		Short: "Set the totals of a tenant's prepaid credits",
		Long: `The limit needs 'credits: true'. A tenant uses its credits after its monthly quota and its
extra amount, and keeps them from month to month.

Both amounts are totals since the tenant's creation, and the largest total wins. The command
can therefore be repeated. To sell 5000 after 10000, set --granted 15000. To refund, raise
--withdrawn. 'meshgw tenant usage NAME' shows the balance.`,
		Example: `  meshgw tenant credits acme calls --granted 15000 --wait all
  meshgw tenant credits acme calls --withdrawn 2000
  meshgw tenant credits acme calls --granted 1500 --replace`,
		Args: cobra.ExactArgs(2),
	}
	var ask api.TenantCreditsRequest
	cmd.Flags().Var(totalFlag{&ask.Granted}, "granted", "the `TOTAL` that the tenant has bought or was given")
	cmd.Flags().Var(totalFlag{&ask.Withdrawn}, "withdrawn", "the `TOTAL` that was refunded or taken back")
	cmd.Flags().BoolVar(&ask.Replace, "replace", false, "also lower a total, to correct a mistake")
	options := addTenantWaitFlags(cmd)
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) error {
		if err := checkTenantName(args[0]); err != nil {
			return err
		}
		if ask.Granted == nil && ask.Withdrawn == nil {
			return fmt.Errorf("%w: give --granted, --withdrawn or both, or see the balance with 'meshgw tenant usage'",
				errUsage)
		}
		ask.Limit = args[1]
		result, err := client.SetTenantCredits(cmd.Context(), args[0], ask, *options)
		if err != nil {
			return asUsageError(err)
		}
		printWarnings(cmd.ErrOrStderr(), strings.Join(result.Warnings, "\n"))
		err = show(cmd.OutOrStdout(), output.value, result, func(w io.Writer, r api.TenantCreditsChange) error {
			printf(w, "tenant %s has %s\n", r.Tenant, describeCredits(r.Limit, r.Credits))
			return nil
		})
		return cmp.Or(err, lateNodesError(result.Wait))
	})
}

func describeCredits(limit string, c api.TenantCredits) string {
	return fmt.Sprintf("a balance of %d for %s: %d granted, %d withdrawn, %d drawn",
		c.Balance, limit, c.Granted, c.Withdrawn, c.Drawn)
}

// totalFlag is a flag for a total of credits. An int64 flag would read 0100 as an octal number.
type totalFlag struct{ total **int64 }

func (totalFlag) String() string { return "" }

func (totalFlag) Type() string { return "int" }

func (f totalFlag) Set(text string) error {
	total, err := strconv.ParseInt(text, 10, 64)
	if err != nil || total < 0 || total > api.MaxCredits || strings.HasPrefix(text, "+") {
		return fmt.Errorf("expected the whole total, as a number from 0 to %d", int64(api.MaxCredits))
	}
	*f.total = &total
	return nil
}
