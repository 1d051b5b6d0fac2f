package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/api"
)

func drainCommand() *cobra.Command {
	cmd := rotationCommand(
		"drain",
		"Drain a node: take it out of rotation",
		"The node reports to the mesh and to /readyz that it is draining. It still serves\nrequests that arrive. A restart of the node ends the drain, unless you add --keep.",
	)
	cmd.Example += "\n  meshgw drain eu-2 --keep"
	keep := cmd.Flags().Bool("keep", false, "keep the node drained after a restart, until meshgw undrain")
	return withClient(cmd, func(client *api.Client, args []string) (err error) {
		var node api.Node
		if *keep {
			node, err = keepDrained(cmd.Context(), client, args)
		} else {
			node, err = rotate(cmd.Context(), client, args, client.Drain, client.DrainNode)
		}
		if err != nil {
			return err
		}
		printf(cmd.OutOrStdout(), "%s is %s\n", node.Name, stateText(node.State))
		if node.DrainKept {
			printf(cmd.ErrOrStderr(), "The drain lasts until you run 'meshgw undrain %s'.\n", node.Name)
		} else {
			printf(
				cmd.ErrOrStderr(),
				"A restart of %s ends the drain. To keep the node drained after a restart, add --keep.\n",
				node.Name,
			)
		}
		return nil
	})
}

func undrainCommand() *cobra.Command {
	cmd := rotationCommand(
		"undrain",
		"Put a drained node back into rotation",
		"The node reports to the mesh and to /readyz that it is ready.",
	)
	return withClient(cmd, func(client *api.Client, args []string) error {
		node, err := rotate(cmd.Context(), client, args, client.Undrain, client.UndrainNode)
		if err != nil {
			return err
		}
		printf(cmd.OutOrStdout(), "%s is %s\n", node.Name, stateText(node.State))
		if node.DrainKept {
			return fmt.Errorf(
				"a restart would drain %s again, because it cannot remove drain.json from its data directory",
				node.Name,
			)
		}
		return nil
	})
}

func rotationCommand(name, short, long string) *cobra.Command {
	return &cobra.Command{
		Use:   name + " [NODE]",
		Short: short,
		Long: long + `

NODE is the name of any node of the mesh; the default is the node at --admin.`,
		Example: "  meshgw " + name + "\n  meshgw " + name + " eu-2",
		Args:    cobra.MaximumNArgs(1),
	}
}

// rotate calls named for the node in args, or itself if there is none. It returns the node's new state.
func rotate(
	ctx context.Context,
	client *api.Client,
	args []string,
	itself func(context.Context) error,
	named func(context.Context, string) (api.Node, error),
) (api.Node, error) {
	if len(args) > 0 {
		return named(ctx, args[0])
	}
	if err := itself(ctx); err != nil {
		return api.Node{}, err
	}
	status, err := client.Status(ctx)
	return status.Node, err
}

// keepDrained drains the node in args, or the client's own node, until it is undrained.
func keepDrained(ctx context.Context, client *api.Client, args []string) (api.Node, error) {
	if len(args) == 0 {
		status, err := client.Status(ctx)
		if err != nil {
			return api.Node{}, err
		}
		args = []string{status.Node.Name}
	}
	return client.DrainNodeAndKeep(ctx, args[0])
}
