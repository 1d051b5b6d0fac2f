package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func tenantKeyCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:     "key",
		Short:   "Create, expire and revoke the API keys of a tenant",
		Example: "  meshgw tenant key create acme --name ci\n  meshgw tenant key revoke acme ci",
	}, tenantKeyCreateCommand(), tenantKeyExpireCommand(), tenantKeyRevokeCommand())
}

func tenantKeyCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "create TENANT",
		SuggestFor: []string{"add", "new"},
		Short:      "Create an API key and print it",
		Long: `Standard output has only the new key. The mesh stores its hash, so the key cannot be
shown again. With --sha256, the tenant gets an existing key, and no key is printed.`,
		Example: `  meshgw tenant key create acme --name ci
  meshgw tenant key create acme --name trial --expires 30d
  meshgw tenant key create acme --name dashboard --scopes orders:read`,
		Args: cobra.ExactArgs(1),
	}
	var ask api.TenantKeyRequest
	addKeyFlags(cmd, &ask, "name")
	create := func(client *api.Client, args []string, o api.TenantOptions) (api.TenantChange, error) {
		if err := checkKeyFlags(cmd); err != nil {
			return api.TenantChange{}, err
		}
		return client.CreateTenantKey(cmd.Context(), args[0], ask, o)
	}
	return withTenantChange(cmd, create, func(c api.TenantChange) { printNewKey(cmd, c) })
}

// addKeyFlags adds the flags that describe a new key.
func addKeyFlags(cmd *cobra.Command, ask *api.TenantKeyRequest, nameFlag string) {
	cmd.Flags().StringVar(&ask.Name, nameFlag, "", "name by which the key is revoked (default: a random name)")
	cmd.Flags().StringVar(&ask.Expires, "expires", "",
		"when the key expires: a duration such as 90d, a date in UTC, or an RFC 3339 time (default: never)")
	cmd.Flags().StringVar(&ask.SHA256, "sha256", "", "SHA-256 `HASH` of an existing key, in hexadecimal")
	cmd.Flags().Func("scopes",
		"admit the key only on routes that list one of these `SCOPES`, separated by commas (default: on all routes)",
		func(text string) error {
			if ask.Scopes == nil {
				ask.Scopes = new([]string)
			}
			for scope := range strings.SplitSeq(text, ",") { // an empty text gives an empty name, which nodes refuse
				*ask.Scopes = append(*ask.Scopes, strings.TrimSpace(scope))
			}
			return nil
		})
}

// checkKeyFlags keeps an unset variable in a script from selecting a default.
func checkKeyFlags(cmd *cobra.Command) error {
	for _, flag := range []string{"expires", "sha256"} {
		if f := cmd.Flag(flag); f.Changed && f.Value.String() == "" {
			return fmt.Errorf("%w: --%s is empty", errUsage, flag)
		}
	}
	return nil
}

func printNewKey(cmd *cobra.Command, c api.TenantChange) {
	printf(cmd.ErrOrStderr(), "created the key %s of tenant %s\n", c.KeyName, c.Tenant.Name)
	if c.Key != "" {
		printf(cmd.OutOrStdout(), "%s\n", c.Key)
	}
}

func tenantKeyExpireCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "expire TENANT [KEY_NAME] --expires WHEN",
		Short: "Change when an API key expires",
		Long: `To rotate a key, create the new key, and let the old key expire when the customer has had
time to switch. The new expiry may also be later, which makes an expired key work again.`,
		Example: "  meshgw tenant key expire acme ci --expires 1d\n  meshgw tenant key expire acme ci --expires never",
		Args:    cobra.RangeArgs(1, 2),
	}
	var ask api.TenantKeyExpiry
	cmd.Flags().StringVar(&ask.Expires, "expires", "",
		"when the key expires: a duration such as 1d, a date in UTC, an RFC 3339 time, or never (required)")
	cmd.Flags().StringVar(&ask.SHA256, "sha256", "", "SHA-256 `HASH` of the key, instead of its name")
	expire := func(client *api.Client, args []string, o api.TenantOptions) (_ api.TenantChange, err error) {
		if ask.Name, err = selectedKeyName(args, ask.SHA256); err != nil {
			return api.TenantChange{}, err
		}
		return client.SetTenantKeyExpiry(cmd.Context(), args[0], ask, o)
	}
	return withTenantChange(cmd, expire, func(c api.TenantChange) {
		when := "never expires"
		for _, key := range c.Tenant.Keys {
			if key.Name == c.KeyName && !key.Expired && !key.Expires.IsZero() {
				when = "expires at " + key.Expires.Format(time.RFC3339)
			}
		}
		printf(cmd.OutOrStdout(), "the key %s of tenant %s %s\n", c.KeyName, c.Tenant.Name, when)
	})
}

// selectedKeyName returns the key's name from the arguments TENANT [KEY_NAME]. It is empty if a hash selects the key.
func selectedKeyName(args []string, sha256 string) (name string, err error) {
	if len(args) == 2 {
		name = args[1]
	}
	if (name == "") == (sha256 == "") {
		return "", fmt.Errorf("%w: give either the name of the key or --sha256", errUsage)
	}
	return name, nil
}

func tenantKeyRevokeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:        "revoke TENANT [KEY_NAME]",
		SuggestFor: []string{"remove", "delete"},
		Short:      "Revoke an API key",
		Long: `Requests with the key get 401 as soon as a node knows the revocation. For 90 days,
neither an import nor 'key create --sha256' can add the key again.`,
		Example: "  meshgw tenant key revoke acme ci\n  meshgw tenant key revoke acme ci --wait all",
		Args:    cobra.RangeArgs(1, 2),
	}
	var ask api.TenantKeyRevocation
	cmd.Flags().StringVar(&ask.SHA256, "sha256", "", "SHA-256 `HASH` of the key, instead of its name")
	revoke := func(client *api.Client, args []string, o api.TenantOptions) (_ api.TenantChange, err error) {
		if ask.Name, err = selectedKeyName(args, ask.SHA256); err != nil {
			return api.TenantChange{}, err
		}
		return client.RevokeTenantKey(cmd.Context(), args[0], ask, o)
	}
	return withTenantChange(cmd, revoke, func(c api.TenantChange) {
		printf(cmd.OutOrStdout(), "revoked the key %s of tenant %s\n", c.KeyName, c.Tenant.Name)
	})
}
