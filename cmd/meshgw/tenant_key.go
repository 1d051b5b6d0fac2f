package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/cli"
)

func tenantKeyCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "key",
		Short:   "Create and revoke the API keys of a tenant",
		Example: "  meshgw tenant key create acme --name ci\n  meshgw tenant key revoke acme ci",
	}, tenantKeyCreateCommand(), tenantKeyRevokeCommand())
}

func tenantKeyCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create TENANT",
		Short: "Create an API key and print it",
		Long: `Standard output has only the new key. The mesh stores its hash, so the key cannot be
shown again. With --sha256, the tenant gets an existing key, and no key is printed.`,
		Example: `  meshgw tenant key create acme --name ci
  meshgw tenant key create acme --name trial --expires 30d`,
		Args: cobra.ExactArgs(1),
	}
	var ask api.TenantKeyRequest
	cmd.Flags().StringVar(&ask.Name, "name", "", "name by which the key is revoked (default: a random name)")
	cmd.Flags().StringVar(&ask.Expires, "expires", "",
		"when the key expires: a duration such as 90d, a date in UTC, or an RFC 3339 time (default: never)")
	cmd.Flags().StringVar(&ask.SHA256, "sha256", "", "SHA-256 `HASH` of an existing key, in hexadecimal")
	create := func(client *api.Client, args []string, o api.TenantOptions) (api.TenantChange, error) {
		// An unset variable in a script must not select the default.
		for _, flag := range []string{"expires", "sha256"} {
			if f := cmd.Flag(flag); f.Changed && f.Value.String() == "" {
				return api.TenantChange{}, fmt.Errorf("%w: --%s is empty", errUsage, flag)
			}
		}
		return client.CreateTenantKey(cmd.Context(), args[0], ask, o)
	}
	return withTenantChange(cmd, create, func(c api.TenantChange) {
		printf(cmd.ErrOrStderr(), "created the key %s of tenant %s\n", c.KeyName, c.Tenant.Name)
		if c.Key != "" {
			printf(cmd.OutOrStdout(), "%s\n", c.Key)
		}
	})
}

func tenantKeyRevokeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke TENANT [KEY_NAME]",
		Short: "Revoke an API key",
		Long: `Requests with the key get 401 as soon as a node knows the revocation. For 90 days,
neither an import nor 'key create --sha256' can add the key again.`,
		Example: "  meshgw tenant key revoke acme ci\n  meshgw tenant key revoke acme ci --wait all",
		Args:    cobra.RangeArgs(1, 2),
	}
	var ask api.TenantKeyRevocation
	cmd.Flags().StringVar(&ask.SHA256, "sha256", "", "SHA-256 `HASH` of the key, instead of its name")
	revoke := func(client *api.Client, args []string, o api.TenantOptions) (api.TenantChange, error) {
		if len(args) == 2 {
			ask.Name = args[1]
		}
		if (ask.Name == "") == (ask.SHA256 == "") {
			return api.TenantChange{}, fmt.Errorf("%w: give either the name of the key or --sha256", errUsage)
		}
		return client.RevokeTenantKey(cmd.Context(), args[0], ask, o)
	}
	return withTenantChange(cmd, revoke, func(c api.TenantChange) {
		printf(cmd.OutOrStdout(), "revoked the key %s of tenant %s\n", c.KeyName, c.Tenant.Name)
	})
}
