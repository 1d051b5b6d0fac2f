package main

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable/boundsecret"
)

func secretCommand() *cobra.Command {
	return cli.Group(&cobra.Command{
		Use:   "secret",
		Short: "Distribute certificates, keys and password files to all nodes",
		Long: `A route file can refer to a secret wherever it expects a file, as in ca: secret:NAME. Every
node has a copy of the secret, which is encrypted in transit and on disk. No command or API
call returns the content of a secret.`,
		Example: "  meshgw secret put orders-ca ca.pem\n  meshgw secret list\n  meshgw secret remove orders-ca",
	}, secretPutCommand(), secretListCommand(), secretRemoveCommand())
}

const maxSecret = 4 << 20 // bytes, as nodes accept

func secretPutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "put NAME FILE",
		Short: "Create or replace a secret",
		Example: "  meshgw secret put orders-ca ca.pem\n  vault read -field=pem pki/ca | meshgw secret put orders-ca -\n" +
			"  meshgw secret put openai key.txt --origin https://api.openai.com",
		Long: `All nodes use the new content within seconds. FILE may be - for standard input.

Store the client secret of a login provider with --issuer. Routes can then send the secret only
to that provider. Repeat the flag whenever you replace the secret.

Store the credential of an upstream with --origin. Upstreams can then send the secret only to
these origins, and only if the system's CAs verify the server's certificate for its host. Repeat
the flags whenever you replace the secret.

Store the shared secret of a JWT issuer with --jwt. Routes can then use it only to verify tokens.
Repeat the flag whenever you replace the secret.`,
		Args: cobra.ExactArgs(2),
	}
	issuer := cmd.Flags().String("issuer", "",
		"FILE is a client secret that only the login provider with this issuer `URL` may get")
	origins := cmd.Flags().StringArray("origin", nil,
		"FILE is a credential that upstreams may send only to this `URL`; can be repeated")
	headers := cmd.Flags().StringArray("header", nil,
		"with --origin: `NAME` of a header that may carry the credential; can be repeated (default: authorization, x-api-key, api-key and x-goog-api-key)")
	customTLS := cmd.Flags().Bool("allow-custom-tls", false,
		"with --origin: upstreams may set tls.ca, tls.server_name, tls.subject_alt_names and tls.insecure_skip_verify")
	isJWT := cmd.Flags().Bool("jwt", false, "FILE is a shared secret that routes may use only to verify JWTs")
	isBase64 := cmd.Flags().Bool("base64", false,
		"with --jwt: FILE has the secret in base64, and tokens are signed with the decoded bytes")
	return withWaitingClient(cmd, func(client *api.Client, args []string) (*api.Confirmations, error) {
		var content []byte
		var err error
		if args[1] == "-" {
			content, err = io.ReadAll(io.LimitReader(cmd.InOrStdin(), maxSecret+1))
		} else {
			content, err = files.Read(args[1], maxSecret)
		}
		if err != nil {
			return nil, fmt.Errorf("read the secret: %w", err)
		}
		switch hasIssuer, hasOrigin := cmd.Flags().Changed("issuer"), cmd.Flags().Changed("origin"); {
		case hasIssuer && hasOrigin:
			err = errors.New("--issuer and --origin cannot be combined")
		case len(*headers) > 0 && !hasOrigin:
			err = errors.New("--header needs --origin")
		case *customTLS && !hasOrigin:
			err = errors.New("--allow-custom-tls needs --origin")
		case *isJWT && (hasIssuer || hasOrigin):
			err = errors.New("--jwt cannot be combined with --issuer or --origin")
		case *isBase64 && !*isJWT:
			err = errors.New("--base64 needs --jwt")
		case *isJWT:
			content, err = bindToJWTs(cmd.ErrOrStderr(), content, *isBase64)
		case hasIssuer:
			content, err = bindToIssuer(content, *issuer)
		case hasOrigin:
			content, err = boundsecret.Bind(content, *origins, *customTLS, *headers...)
		}
		if err != nil {
			return nil, cli.Usage(err)
		}
		secret, err := client.PutSecret(cmd.Context(), api.SecretRequest{Name: args[0], Content: string(content)})
		if err != nil {
			return nil, asUsageError(err)
		}
		printWarnings(cmd.ErrOrStderr(), secret.Warning)
		printf(cmd.OutOrStdout(), "route files can refer to it as secret:%s\n", secret.Name)
		return secret.Wait, nil
	})
}

// bindToIssuer returns the content of a secret that has a client secret for one provider.
func bindToIssuer(content []byte, issuer string) ([]byte, error) {
	u, err := url.Parse(issuer)
	isHTTP := err == nil && (u.Scheme == "https" || u.Scheme == "http")
	if !isHTTP || u.Host == "" {
		return nil, fmt.Errorf("--issuer: expected a URL such as https://id.example.com, got %q", issuer)
	}
	secret, err := auth.ParseClientSecret(content)
	if err != nil {
		return nil, fmt.Errorf("read the secret: %w", err)
	}
	return []byte(auth.ClientSecret{Issuer: issuer, Secret: secret}.Encode()), nil
}

// bindToJWTs returns the content of a secret that verifies JWTs. It warns if the secret is weak.
func bindToJWTs(stderr io.Writer, content []byte, isBase64 bool) ([]byte, error) {
	parse := auth.ParseSharedSecret
	if isBase64 {
		parse = auth.ParseBase64Secret
	}
	secret, err := parse(content)
	if err != nil {
		return nil, fmt.Errorf("read the secret: %w", err)
	}
	printWarnings(stderr, secret.Weakness())
	return secret.Encode(), nil
}

// printWarnings prints each line of text as a warning.
func printWarnings(w io.Writer, text string) {
	for line := range strings.Lines(text) {
		printf(w, "warning: %s\n", strings.TrimSpace(line))
	}
}

func secretListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the names of all secrets",
		Example: "  meshgw secret list\n  meshgw secret list -o json",
		Args:    cli.NoArgs,
	}
	return withResult(cmd, (*api.Client).Secrets, printSecrets)
}

func printSecrets(w io.Writer, secrets []api.Secret) error {
	if len(secrets) == 0 {
		printf(w, "there are no secrets\n")
		return nil
	}
	t := newTable(w)
	printf(t, "NAME\tWRITTEN BY\tSHA-256\n")
	for _, s := range secrets {
		printf(t, "%s\t%s\t%s\n", s.Name, orDash(s.Source), s.SHA256)
	}
	return t.Flush()
}

func secretRemoveCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a secret from all nodes",
		Example: "  meshgw secret remove orders-ca",
		Args:    cobra.ExactArgs(1),
	}
	force := cmd.Flags().Bool("force", false, "remove the secret even if the route table uses it")
	return withWaitingClient(cmd, func(client *api.Client, args []string) (*api.Confirmations, error) {
		remove := client.RemoveSecret
		if *force {
			remove = client.ForceRemoveSecret
		}
		secret, err := remove(cmd.Context(), args[0])
		if err != nil {
			return nil, asUsageError(err)
		}
		printf(cmd.OutOrStdout(), "%s is removed\n", secret.Name)
		return secret.Wait, nil
	})
}
