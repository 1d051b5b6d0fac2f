package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func certReplaceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "replace",
		Short: "Replace and revoke all ACME certificates after a key compromise",
		Long: `Use replace if the private keys of the mesh's ACME certificates may be compromised, for
example because a node or its disk was stolen. It creates a new account at the CA and
requests every certificate again. It then revokes the old certificates with the reason
"key compromise", and closes the old account. Each old certificate is served until its
replacement arrives.

First take the compromised node out of the mesh and run 'meshgw keys rotate', because
anyone who has the gossip key would also receive the new certificates.

replace prints the result for each host name, and exits with 1 if it has not finished
after --timeout. The mesh continues in the background; run the command again to see the
progress.`,
		Example: "  meshgw cert replace",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	timeout := cmd.Flags().Duration("timeout", 10*time.Minute, "how long to wait for all certificates")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		now, err := client.ReplaceCertificates(cmd.Context())
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(cmd.Context(), *timeout)
		defer cancel()
		progress := cmd.OutOrStdout()
		if output.value == "json" {
			progress = io.Discard
		}
		now, err = followReplacement(ctx, progress, client, now)
		if output.value == "json" {
			err = errors.Join(printJSON(cmd.OutOrStdout(), now), err)
		}
		return err
	})
}

// followReplacement prints each name when it is done, until all are or ctx ends.
func followReplacement(
	ctx context.Context,
	w io.Writer,
	client *api.Client,
	now api.Replacement,
) (api.Replacement, error) {
	printf(w, "%s to replace\n", prose.Count(len(now.Certificates), "certificate"))
	printed := map[string]bool{}
	for {
		left := 0
		for _, c := range now.Certificates {
			switch {
			case !c.Done():
				left++
			case !printed[c.Name]:
				printed[c.Name] = true
				printf(w, "%s\n", c.Text())
			}
		}
		if now.Done() {
			return now, finishReplacement(w, now)
		}
		if !loop.Pause(ctx, pollInterval) {
			for _, c := range now.Certificates {
				if !c.Done() {
					printf(w, "%s\n", c.Text())
				}
			}
			return now, fmt.Errorf(
				"%s of %d not replaced and revoked yet; the mesh continues in the background; run this command again to see the progress",
				prose.Count(left, "certificate"),
				len(now.Certificates),
			)
		}
		if next, err := client.Replacement(ctx); err == nil { // else the node is asked again
			now = next
		}
	}
}

// finishReplacement says what became of the account. It returns an error if something has to be done by
// hand.
func finishReplacement(w io.Writer, r api.Replacement) error {
	left := 0
	for _, c := range r.Certificates {
		if c.State == api.CertificateLeft {
			left++
		}
	}
	if r.Account == api.AccountClosed {
		printf(w, "the old account is closed\n")
	} else {
		printf(w, "the old account could not be closed: %s\n", r.Account)
	}
	if left > 0 {
		return fmt.Errorf("%s not revoked: anyone who has the key can use it until it expires",
			prose.Count(left, "old certificate"))
	}
	return nil
}
