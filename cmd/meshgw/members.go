package main

import (
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/cmd/internal/cli"
)

func membersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "members",
		Short: "List the members of the mesh",
		Long: `members lists every member that the node at --admin knows, including members that have
failed or left. STATUS is the member's status in the gossip, and STATE says whether a live
node is serving. ROUTES and DIGEST identify the route table that the node serves.`,
		Example: "  meshgw members\n  meshgw members --status failed\n  meshgw members --region eu -o json",
		Args:    cli.NoArgs,
	}
	output := addOutputFlag(cmd, "text", "json")
	status := &enumFlag{options: []string{api.MemberAlive, api.MemberLeaving, api.MemberLeft, api.MemberFailed}}
	cmd.Flags().Var(status, "status", "list only the members with this status")
	region := cmd.Flags().String("region", "", "list only the members in the region `NAME`")
	return withClient(cmd, func(client *api.Client, _ []string) error {
		mesh, err := client.Mesh(cmd.Context())
		if err != nil {
			return err
		}
		members := slices.DeleteFunc(mesh.Members, func(m api.MeshNode) bool {
			hasOtherStatus := status.value != "" && m.Status != status.value
			isInOtherRegion := *region != "" && m.Node.Region != *region
			return hasOtherStatus || isInOtherRegion
		})
		return show(cmd.OutOrStdout(), output.value, members, printMemberTable)
	})
}

func printMemberTable(w io.Writer, members []api.MeshNode) error {
	t := newTable(w)
	printMembers(t, members)
	return t.Flush()
}
