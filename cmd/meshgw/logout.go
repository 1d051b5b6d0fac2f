package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/text/prose"
)

func logoutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "logout USER | --all",
		Short: "End the logins of a user on all nodes",
		Long: `Ends every login that USER has begun on a route with 'login'. USER is the user's claim sub,
email or preferred_username, in upper or lower case. Nodes keep no list of logins, so the command
cannot tell whether USER is spelled correctly.

The user can log in again. To lock a user out, first disable the account at the provider.

With --all, the command ends the logins of all users. It also replaces the keys of login
cookies and of TLS session tickets. Use it after a node or a gossip key has been compromised.

The command waits until all nodes reject the logins. It exits with 1 if a node has not
confirmed the logout within a few seconds. The logout stays in effect on the other nodes.`,
		Example: "  meshgw logout alice@example.com\n  meshgw logout --all",
	}
	all := cmd.Flags().Bool("all", false,
		"end the logins of all users, and replace the keys of login cookies and TLS session tickets")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if *all {
			return cobra.ExactArgs(0)(cmd, args)
		}
		return cobra.ExactArgs(1)(cmd, args)
	}
	output := addOutputFlag(cmd, "text", "json")
	return withClient(cmd, func(client *api.Client, args []string) (err error) {
		var result api.Logout
		if *all {
			result, err = client.LogOutAll(cmd.Context())
		} else {
			result, err = client.LogOut(cmd.Context(), args[0])
		}
		if err != nil {
			return asUsageError(err)
		}
		err = show(cmd.OutOrStdout(), output.value, result, func(w io.Writer, _ api.Logout) error {
			printf(w, "all logins of %s have ended on %s\n",
				cmp.Or(result.User, "all users"), prose.Count(result.Confirmed, "node"))
			return nil
		})
		if err == nil && len(result.Unconfirmed) > 0 {
			return fmt.Errorf(
				"the logout is saved, but not confirmed by %s. An unreachable node applies it when it reconnects",
				strings.Join(result.Unconfirmed, ", "),
			)
		}
		return err
	})
}
