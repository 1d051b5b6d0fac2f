package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func removeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove NODE...",
		Short: "Remove dead nodes from the mesh, or revoke the access of a node",
		Long: `remove makes all nodes forget members that have failed or left. The mesh then stops
trying to reconnect to them, and commands such as 'routes apply --wait all' and
'keys rotate' no longer wait for them. If one of the members can't be removed, the
command still removes the others, and exits with status 1.

With --failed, the command removes every failed member, including those that failed before
the node at --admin joined. Don't use it during a network partition, when running nodes are
listed as failed too.

Reports of monthly usage are incomplete while a node that has not stopped in good order is
missing, even after the mesh has forgotten it. remove accepts such nodes, and ends that.

Without --revoke, a running node can't be removed, and a removed node joins again if it is
started again.

With --revoke, the other nodes replace the gossip key, the mesh CA and their certificates
while they keep serving. All of them must be running, and must have been set up with
'meshgw init' or 'meshgw join'. If the command is interrupted, run it again.`,
		Example: "  meshgw members --status failed\n  meshgw remove eu-2 eu-3\n  meshgw remove --failed\n  meshgw remove eu-2 --revoke",
	}
	failed := cmd.Flags().Bool("failed", false, "remove all members that have failed")
	revoke := cmd.Flags().Bool("revoke", false, "also end the node's access to the mesh, even if the node is running")
	dryRun := cmd.Flags().Bool("dry-run", false,
		"with --revoke, only check that the other nodes can take part, and list them")
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case *revoke && (*failed || len(args) != 1):
			return fmt.Errorf("%s --revoke takes the name of one node", cmd.CommandPath())
		case *failed == (len(args) > 0), slices.Contains(args, ""):
			return fmt.Errorf("%s takes either the names of nodes or --failed", cmd.CommandPath())
		}
		return nil
	}
	return withClient(cmd, func(client *api.Client, args []string) error {
		switch {
		case *revoke:
			return revokeNode(cmd, client, api.RevokeRequest{Node: args[0], DryRun: *dryRun})
		case *dryRun:
			return fmt.Errorf("%w: --dry-run needs --revoke", errUsage)
		case *failed:
			return removeFailed(cmd, client)
		}
		return removeNodes(cmd, client, args)
	})
}

func removeFailed(cmd *cobra.Command, client *api.Client) error {
	members, err := client.FailedMembers(cmd.Context())
	if err != nil {
		return err
	}
	var names []string
	for _, member := range members {
		if member.Status == api.MemberFailed {
			names = append(names, member.Name)
		}
	}
	if len(names) == 0 {
		printf(cmd.OutOrStdout(), "no member has failed\n")
	}
	return removeNodes(cmd, client, names)
}

// removeNodes removes the members one after the other. It continues if the node refuses to remove a member, and stops
// at any other error.
func removeNodes(cmd *cobra.Command, client *api.Client, names []string) error {
	var refusals []error
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			continue
		}
		member, err := client.RemoveNode(cmd.Context(), name)
		switch {
		case err == nil && member.Status == api.MemberAlive:
			printf(
				cmd.OutOrStdout(),
				"%s is running and stays a member; usage reports no longer warn about its earlier counts\n",
				member.Name,
			)
		case err == nil:
			printf(cmd.OutOrStdout(), "%s was removed from the mesh\n", member.Name)
		case concernsOneMember(err):
			refusals = append(refusals, err)
		default:
			return errors.Join(append(refusals, err)...)
		}
	}
	return errors.Join(refusals...)
}

// concernsOneMember reports whether err says that a member is unknown or alive.
func concernsOneMember(err error) bool {
	problem, ok := errors.AsType[*api.Problem](err)
	return ok && (problem.Status == http.StatusNotFound || problem.Status == http.StatusConflict)
}
