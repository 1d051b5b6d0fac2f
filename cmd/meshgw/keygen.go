package main

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/meshgw/meshgw/cmd/meshgw/internal/kubesecret"
	"github.com/meshgw/meshgw/internal/cli"
)

const gossipKeySize = 32 // AES-256

func keygenCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keygen",
		Short: "Create a gossip key, or a keyring file or Kubernetes secret with one",
		Long: `keygen never replaces a key: without it a node cannot join its mesh. So it fails if the keyring
file exists, and leaves a Kubernetes secret that exists as it is.`,
		Example: `  meshgw keygen
  meshgw keygen --keyring keyring.json && meshgw agent --keyring keyring.json`,
		Args: cli.NoArgs,
	}
	keyring := cmd.Flags().String("keyring", "", "write the key to a new keyring `FILE` instead of printing it")
	secret := cmd.Flags().String("kubernetes-secret", "", "in a pod: make the secret `NAME` with keyring.json and an admin token, as the Helm chart needs it")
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
	made, err := cluster.Keep(cmd.Context(), name, map[string][]byte{"keyring.json": fmt.Appendf(nil, "[%q]", newKey()), "token": []byte(rand.Text())})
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
