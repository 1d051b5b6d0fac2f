package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/internal/cli"
	"github.com/meshgw/meshgw/cmd/meshgw/internal/kubesecret"
)

const gossipKeySize = 32 // AES-256

func keygenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keygen",
		Short: "Generate a gossip key, keyring file or Kubernetes Secret",
		Long: `keygen prints a new gossip key, or stores it in a keyring file or a Kubernetes Secret.

It never replaces an existing key, because a node that loses its key cannot join its mesh.
It fails if the keyring file exists, and it leaves an existing Secret unchanged.`,
		Example: `  meshgw keygen
  meshgw keygen --keyring keyring.json && meshgw agent --keyring keyring.json`,
		Args: cli.NoArgs,
	}
	keyring := cmd.Flags().String("keyring", "", "write the key to a new keyring `FILE` instead of printing it")
	secret := cmd.Flags().String("kubernetes-secret", "",
		"when run in a pod, create the Kubernetes Secret `NAME` with the keyring.json and admin token that the Helm chart needs")
	cmd.MarkFlagsMutuallyExclusive("keyring", "kubernetes-secret")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case *keyring != "":
			return writeNew("make keyring", *keyring, fmt.Appendf(nil, "[%q]\n", newKey()))
		case *secret != "":
			return makeSecret(cmd, *secret)
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), newKey())
		return err
	}
	return cmd
}

func newKey() string {
	key := make([]byte, gossipKeySize)
	_, _ = rand.Read(key) // crypto/rand never returns an error
	return base64.StdEncoding.EncodeToString(key)
}

// makeSecret makes a Kubernetes secret with a keyring and an admin token, unless it exists.
func makeSecret(cmd *cobra.Command, name string) error {
	cluster, err := kubesecret.InPod()
	if err != nil {
		return err
	}
	data := map[string][]byte{"keyring.json": fmt.Appendf(nil, "[%q]", newKey()), "token": []byte(rand.Text())}
	made, err := cluster.Keep(cmd.Context(), name, data)
	if err != nil {
		return fmt.Errorf("make the secret %s: %w", name, err)
	}
	said := "the secret %s exists\n"
	if made {
		said = "made the secret %s\n"
	}
	printf(cmd.OutOrStdout(), said, name)
	return nil
}
