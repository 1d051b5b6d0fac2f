//go:build man

package main

import (
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/meshgw/meshgw/internal/version"
)

// manCommand writes the manual pages that packages bring.
func manCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "man DIRECTORY",
		Short:   "Write a manual page for each command",
		Example: "  meshgw man /usr/local/share/man/man1",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			header := &doc.GenManHeader{Section: "1", Source: "meshgw " + version.Number, Manual: "meshgw"}
			cmd.Root().DisableAutoGenTag = true // the tag would contain the date
			return doc.GenManTree(cmd.Root(), header, args[0])
		},
	}
}
