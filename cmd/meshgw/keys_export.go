package main

import (
	"cmp"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/node/enroll"
)

func keysExportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "export",
		Short: "Print the keyring file of the node on this machine",
		Long: `export prints the gossip keys themselves, so keep its output secret. Use it to update the
Kubernetes Secret after a rotation, because the image has no shell.

It reads the file, and does not use the admin API.`,
		Example: "  kubectl exec meshgw-0 -- meshgw keys export > keyring.json",
		Args:    cli.NoArgs,
	}
	file := cmd.Flags().String("keyring", "", "the node's keyring `FILE` (default: $MESHGW_KEYRING)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		path := cmp.Or(*file, os.Getenv("MESHGW_KEYRING"))
		if path == "" {
			return fmt.Errorf("%w: name the node's keyring with --keyring FILE", errUsage)
		}
		keys, err := enroll.ReadKeyring(path)
		if err != nil {
			return err
		}
		_, err = cmd.OutOrStdout().Write(enroll.EncodeKeyring(keys))
		return err
	}
	return cmd
}
