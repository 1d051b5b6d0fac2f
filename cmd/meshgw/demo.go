package main

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/cmd/meshgw/internal/demo"
)

func demoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a mesh on this machine and show how failures affect clients",
		Long: `demo starts three regions, each with two nodes and two endpoints, and sends them requests
as a load balancer would. It then stops an endpoint, kills a node, takes a region down and
brings it back, lets a tenant flood the mesh, moves a region's requests to regions that are
too small for them, and makes a region answer 500 while its health check passes. After each
event it reports what the clients noticed. This takes about two and a half minutes. With a
shorter --for, it skips the events that do not fit.

The mesh runs until --for has passed or you press Ctrl-C. demo then stops everything and
deletes its files. It only uses free ports on 127.0.0.1. It exits with 1 if the mesh does
not form or a request fails, except for requests in progress on the node that it kills,
those that find no capacity in the small regions, and those that reach the region that
answers 500.`,
		Example: "  meshgw demo\n  meshgw demo --for 30s --rate 500",
		Args:    cli.NoArgs,
	}
	c := demo.Config{Command: os.Args[0]}
	cmd.Flags().DurationVar(&c.For, "for", 0, "stop after the duration `D` (default: run until Ctrl-C)")
	cmd.Flags().DurationVar(&c.Every, "every", 0, "print the state of all nodes at the interval `D`; 0 turns this off")
	cmd.Flags().IntVar(&c.Rate, "rate", 120, "requests per second to the whole mesh")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if c.Rate < 1 || c.Every < 0 || c.For < 0 {
			return fmt.Errorf("%w: --rate must be at least 1, and --every and --for not negative", errUsage)
		}
		c.Out, c.Colors = uncolored(cmd.OutOrStdout())
		c.Terminal = isTerminal(c.Out) && os.Getenv("TERM") != "dumb"
		// These signals arrive when the terminal is closed, or when the output is piped to head.
		ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGHUP, syscall.SIGPIPE)
		defer stop()
		return demo.Run(ctx, c)
	}
	return cmd
}

// uncolored returns the writer below colors, and whether there were any.
func uncolored(w io.Writer) (io.Writer, bool) {
	if c, ok := w.(*colorWriter); ok {
		return c.out, true
	}
	return w, false
}
