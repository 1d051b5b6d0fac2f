package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/enroll/membership"
)

func certDowngradeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "downgrade",
		Short: "Write the ACME certificates of a stopped node into one file",
		Long: `downgrade prepares a data directory for a release that keeps the ACME account and all
certificates in the one file certificates.snapshot. Stop the node, run this command, and
then start the older release.

This release can still read the file, and splits it again when it starts.`,
		Example: "  sudo meshgw cert downgrade --data-dir /var/lib/meshgw",
		Args:    cli.NoArgs,
	}
	dataDir := cmd.Flags().String("data-dir", "./meshgw-data", "the node's data directory, `DIR`")
	keyringFile := cmd.Flags().String("keyring", "",
		"`FILE` with the node's gossip keys (default: keyring.json in the data directory, if it exists)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		keys, err := readGossipKeys(cmp.Or(*keyringFile, filepath.Join(*dataDir, membership.KeyringFile)))
		if err != nil && (*keyringFile != "" || !errors.Is(err, fs.ErrNotExist)) {
			return err
		}
		path, err := certificates.JoinFiles(*dataDir, keys)
		if _, ok := errors.AsType[interface {
			error
			MissingKey()
		}](err); ok {
			return fmt.Errorf("%w: name the node's keyring with --keyring", err)
		}
		if err != nil {
			return err
		}
		printf(cmd.OutOrStdout(), "%s\n", path)
		return nil
	}
	return cmd
}

func readGossipKeys(path string) ([][]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the keyring: %w", err)
	}
	keys, err := keyring.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("read the keyring %s: %w", path, err)
	}
	return keys, nil
}
