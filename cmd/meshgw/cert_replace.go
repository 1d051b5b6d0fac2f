package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/cli"
	"github.com/meshgw/meshgw/internal/loop"
)

func certReplaceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "replace",
		Short: "Order all ACME certificates anew, after a theft of their keys",
		Long: `replace is for when somebody else may have the keys of the certificates that the mesh
gets by ACME, as after the theft of a node or its disk. It opens a new account at the
authority, has the mesh order every certificate anew, then has the old ones revoked
(key compromise) and the old account closed. Old certificates are served until the new
ones are there.

First take the node out of the mesh and run 'meshgw keys rotate': who has the gossip key
gets the new certificates, too.

It prints what happened for each name, and exits with 1 if something is left to do after
--timeout. The mesh goes on by itself; run it again to see how far it is.`,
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
func followReplacement(ctx context.Context, w io.Writer, client *api.Client, now api.Replacement) (api.Replacement, error) {
	printf(w, "%s to order anew\n", count(len(now.Certificates), "certificate"))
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
			return now, fmt.Errorf("%s of %d not replaced and revoked yet; the mesh goes on, run this again to see how far it is", count(left, "certificate"), len(now.Certificates))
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
		return fmt.Errorf("%s not revoked: who has the key can use it until it expires", count(left, "old certificate"))
	}
	return nil
}
