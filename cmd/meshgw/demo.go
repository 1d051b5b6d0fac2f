package main

import (
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/demo"
	"github.com/meshgw/meshgw/internal/cli"
)

func demoCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Run a whole mesh on this machine, and show what clients notice when parts of it fail",
		Long: `demo starts three regions with two nodes and two endpoints each, and sends them
requests as a load balancer would. Then an endpoint dies, a node is killed, a region
goes dark and comes back, and a tenant floods. After each it says what clients noticed.
That takes about two minutes; with --for, what does not fit is left out.

The mesh runs until --for ends or you press Ctrl-C. Then everything is stopped and
deleted. All ports are free ones of 127.0.0.1. demo exits with 1 if the mesh does not
form or a request fails, except for those under way at the node that is killed.`,
		Example: "  meshgw demo\n  meshgw demo --for 30s --rate 500",
		Args:    cli.NoArgs,
	}
	c := demo.Config{Command: os.Args[0]}
	cmd.Flags().DurationVar(&c.For, "for", 0, "stop after `D`; 0 = run until Ctrl-C")
	cmd.Flags().DurationVar(&c.Every, "every", 0, "print the state of all nodes every `D`; 0 = never")
	cmd.Flags().IntVar(&c.Rate, "rate", 120, "requests per second to the whole mesh")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if c.Rate < 1 || c.Every < 0 || c.For < 0 {
			return fmt.Errorf("%w: --rate must be at least 1, and --every and --for not negative", errUsage)
		}
		c.Out, c.Colors = uncolored(cmd.OutOrStdout())
		c.Terminal = isTerminal(c.Out) && os.Getenv("TERM") != "dumb"
		ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGHUP, syscall.SIGPIPE) // when the terminal is closed, or with | head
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
