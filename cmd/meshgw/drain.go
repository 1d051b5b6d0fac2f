package main

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func drainCommand() *cobra.Command {
	return rotation("drain", "Drain a node: take it out of rotation",
		"The node reports to the mesh and to /readyz that it is draining. It still serves\nrequests that arrive.", (*api.Client).Drain, (*api.Client).DrainNode)
}

func undrainCommand() *cobra.Command {
	return rotation("undrain", "Put a drained node back into rotation",
		"The node reports to the mesh and to /readyz that it is ready.", (*api.Client).Undrain, (*api.Client).UndrainNode)
}

func rotation(name, short, long string, itself func(*api.Client, context.Context) error, any func(*api.Client, context.Context, string) (api.Node, error)) *cobra.Command {
	cmd := &cobra.Command{
		Use:   name + " [NODE]",
		Short: short,
		Long: long + `

NODE is the name of any node of the mesh; the default is the node at --admin.`,
		Example: "  meshgw " + name + "\n  meshgw " + name + " eu-2",
		Args:    cobra.MaximumNArgs(1),
	}
	return withClient(cmd, func(client *api.Client, args []string) error {
		ctx := cmd.Context()
		if len(args) > 0 {
			node, err := any(client, ctx, args[0])
			if err == nil {
				return printState(cmd.OutOrStdout(), node)
			}
			// A node of 0.1.0 can't forward the request, but it can still drain itself.
			if !isTooOld(err) || !hasName(ctx, client, args[0]) {
				return err
			}
		}
		if err := itself(client, ctx); err != nil {
			return err
		}
		status, err := client.Status(ctx)
		if err != nil {
			return err
		}
		return printState(cmd.OutOrStdout(), status.Node)
	})
}

// hasName reports whether the client's own node is known to have the name.
func hasName(ctx context.Context, client *api.Client, name string) bool {
	status, err := client.Status(ctx)
	return err == nil && status.Node.Name == name
}

func printState(w io.Writer, node api.Node) error {
	_, err := fmt.Fprintf(w, "%s is %s\n", node.Name, stateText(node.State))
	return err
}
