package main

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/pemfile"
)

const tokenExpiryUsage = "when it expires: a duration such as 90d, a date, a time in RFC 3339, or never (required)"

func tokenCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "token",
		Short: "Give people, pipelines and programs access to the admin API of all nodes",
		Example: `  meshgw token create grafana --role read --expires 90d
  meshgw token list
  meshgw token revoke grafana`,
	}, tokenCreateCommand(), tokenTrustCommand(), tokenListCommand(), tokenExpireCommand(), tokenRevokeCommand())
}

func tokenCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create an admin token that works at all nodes",
		Long: `The command prints the token once, because the mesh stores only its hash. To rotate a
token, create another token with the same name and role, and then expire the old one.`,
		Example: "  meshgw token create grafana --role read --expires 90d",
		Args:    cobra.ExactArgs(1),
	}
	var ask api.AdminTokenRequest
	cmd.Flags().StringVar(&ask.Role, "role", "",
		"the token's role: read, write, source, purge, tenants, team:NAME or team-read:NAME (required)")
	cmd.Flags().StringVar(&ask.Expires, "expires", "", tokenExpiryUsage)
	create := func(client *api.Client, name string) (api.AdminTokenChange, error) {
		ask.Name = name
		return client.CreateAdminToken(cmd.Context(), ask)
	}
	return withTokenChange(cmd, create, func(w io.Writer, change api.AdminTokenChange) error {
		printTokenChange(cmd.ErrOrStderr(), change)
		printf(cmd.ErrOrStderr(), "Store the token now. It cannot be shown again.\n")
		_, err := fmt.Fprintln(w, change.Secret)
		return err
	})
}

func tokenTrustCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "trust NAME",
		Short: "Give a role to tokens of an identity provider or a CI system",
		Long: `The command stores a rule, which is listed, expired and revoked like a token. Callers
then send the provider's JWT as their token. It must have every required claim.
Values are compared exactly, and several values for one claim are alternatives.
Repeating an active rule changes nothing.`,
		Example: `  meshgw token trust oncall --role write --expires never \
    --issuer https://login.example.com/realms/staff --audience meshgw --require groups=/oncall`,
		Args: cobra.ExactArgs(1),
	}
	var ask api.AdminRuleRequest
	flags := cmd.Flags()
	flags.StringVar(&ask.Role, "role", "",
		"the role that the rule gives: read, write, team:NAME or team-read:NAME (required)")
	flags.StringVar(&ask.Expires, "expires", "", tokenExpiryUsage)
	flags.StringVar(&ask.Trust.Issuer, "issuer", "", "the provider's `URL`, exactly as in the claim iss (required)")
	flags.StringVar(&ask.Trust.Audience, "audience", "", "a value that the claim aud must have (required)")
	required := flags.StringArray("require", nil, "a `CLAIM=VALUE` that a token must have; can be repeated (required)")
	caFile := flags.String("issuer-ca", "",
		"PEM `FILE` with the CA that verifies the provider, which the rule stores (default: the system's CAs)")
	trust := func(client *api.Client, name string) (change api.AdminTokenChange, err error) {
		ask.Name = name
		if ask.Trust.Require, err = parseRequiredClaims(*required); err != nil {
			return change, err
		}
		if flags.Changed("issuer-ca") {
			if ask.Trust.IssuerCA, err = readIssuerCA(*caFile); err != nil {
				return change, err
			}
		}
		if change, err = client.TrustAdminTokens(cmd.Context(), ask); err == nil {
			noteNamesakes(cmd.Context(), cmd.ErrOrStderr(), client, change.Tokens)
		}
		return change, err
	}
	return withTokenChange(cmd, trust, printTokenResult)
}

func parseRequiredClaims(pairs []string) (map[string][]string, error) {
	claims := map[string][]string{}
	for _, pair := range pairs {
		claim, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("%w: --require: expected CLAIM=VALUE, such as groups=/oncall", errUsage)
		}
		claims[claim] = append(claims[claim], value)
	}
	return claims, nil
}

// readIssuerCA returns only the certificates of a file, which may also have a private key.
func readIssuerCA(path string) (string, error) {
	certificates, err := pemfile.Certificates(path, files.ReadSmall)
	if err != nil {
		return "", fmt.Errorf("%w: --issuer-ca: %w", errUsage, err)
	}
	var encoded []byte
	for _, c := range certificates {
		encoded = append(encoded, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return string(encoded), nil
}

// noteNamesakes names the other active rules with the name of a new rule, which a user may believe to be replaced.
func noteNamesakes(ctx context.Context, w io.Writer, client *api.Client, added []api.AdminToken) {
	all, _ := client.AdminTokens(ctx) // the rule is stored, whether or not this call succeeds
	for _, t := range all {
		isNamesake := func(rule api.AdminToken) bool { return rule.Name == t.Name && rule.ID != t.ID }
		if t.State == api.AdminTokenActive && slices.ContainsFunc(added, isNamesake) {
			printf(w, "note: %s with the ID %s stays active too. To end it: meshgw token revoke %s --id %s\n",
				t.Name, t.ID, t.Name, t.ID)
		}
	}
}

func tokenListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the stored tokens and rules",
		Example: "  meshgw token list\n  meshgw token list -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).AdminTokens, printTokens)
}

func printTokens(w io.Writer, all []api.AdminToken) error {
	if len(all) == 0 {
		printf(w, "there are no stored tokens or rules\n")
		return nil
	}
	t := newTable(w)
	printf(t, "NAME\tID\tROLE\tCREATED BY\tEXPIRES\tSTATE\tTRUSTS\n")
	for _, token := range all {
		expires := "never"
		if !token.Expires.IsZero() {
			expires = token.Expires.Format(time.RFC3339)
		}
		printf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n",
			token.Name, token.ID, token.Role, token.CreatedBy, expires, token.State, describeTrust(token.Trust))
	}
	return t.Flush()
}

func describeTrust(trust *api.AdminTrust) string {
	if trust == nil {
		return "-"
	}
	words := []string{trust.Issuer, "aud=" + trust.Audience}
	for _, claim := range slices.Sorted(maps.Keys(trust.Require)) {
		for _, value := range trust.Require[claim] {
			words = append(words, claim+"="+value)
		}
	}
	return strings.Join(words, " ")
}

func tokenExpireCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "expire NAME",
		Short:   "Shorten the life of a token or rule",
		Example: "  meshgw token expire grafana --id 3f9a1c07 --expires 1d",
		Args:    cobra.ExactArgs(1),
	}
	var ask api.AdminTokenExpiry
	addTokenIDFlag(cmd, &ask.ID)
	cmd.Flags().StringVar(&ask.Expires, "expires", "",
		"the earlier expiry: a duration such as 1d, a date, or a time in RFC 3339 (required)")
	expire := func(client *api.Client, name string) (api.AdminTokenChange, error) {
		ask.Name = name
		return client.ExpireAdminTokens(cmd.Context(), ask)
	}
	return withTokenChange(cmd, expire, printTokenResult)
}

func tokenRevokeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke NAME",
		Short: "Revoke a token or rule for good",
		Long: `The command waits for all nodes. If a node cannot be reached, it names that node and
exits with 1: that node accepts the token until it reconnects. The command also lists
the tokens and rules that were created with the revoked token, which stay valid.`,
		Example: "  meshgw token revoke grafana\n  meshgw token revoke grafana --id 3f9a1c07",
		Args:    cobra.ExactArgs(1),
	}
	var ask api.AdminTokenRevocation
	addTokenIDFlag(cmd, &ask.ID)
	revoke := func(client *api.Client, name string) (api.AdminTokenChange, error) {
		ask.Name = name
		return client.RevokeAdminTokens(cmd.Context(), ask)
	}
	withTokenChange(cmd, revoke, printTokenResult)
	wait := cmd.Flags().Lookup("wait")
	wait.DefValue = "all"
	_ = wait.Value.Set(wait.DefValue) // a string flag accepts any value
	return cmd
}

// addTokenIDFlag adds --id. An empty value is refused, because an unset shell variable would select all tokens.
func addTokenIDFlag(cmd *cobra.Command, id *string) {
	cmd.Flags().StringVar(id, "id", "", "change only the token or rule with this `ID` (default: all with the name)")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if cmd.Flags().Changed("id") && *id == "" {
			return fmt.Errorf("%w: --id is empty: 'meshgw token list' shows the IDs", errUsage)
		}
		return nil
	}
}

// withTokenChange makes cmd change the tokens that its argument names. It prints the result even if the wait for other
// nodes fails, because a new token cannot be shown again.
func withTokenChange(
	cmd *cobra.Command,
	do func(client *api.Client, name string) (api.AdminTokenChange, error),
	text func(io.Writer, api.AdminTokenChange) error,
) *cobra.Command {
	output := addOutputFlag(cmd, "text", "json")
	return withWaitingClient(cmd, func(client *api.Client, args []string) (*api.Confirmations, error) {
		change, err := do(client, args[0])
		if err != nil {
			return nil, asUsageError(err)
		}
		return change.Wait, show(cmd.OutOrStdout(), output.value, change, text)
	})
}

func printTokenResult(w io.Writer, change api.AdminTokenChange) error {
	printTokenChange(w, change)
	if len(change.Descendants) == 0 {
		return nil
	}
	printf(w, "\nThese were created with a revoked token, and stay valid:\n")
	return printTokens(w, change.Descendants)
}

func printTokenChange(w io.Writer, change api.AdminTokenChange) {
	for _, t := range change.Tokens {
		kind := "token"
		if t.Trust != nil {
			kind = "rule"
		}
		end := "expires at " + t.Expires.Format(time.RFC3339)
		switch {
		case t.State == api.AdminTokenRevoked:
			end = "is revoked"
		case t.Expires.IsZero():
			end = "never expires"
		}
		printf(w, "%s %s (ID %s, role %s) %s\n", kind, t.Name, t.ID, t.Role, end)
	}
}
