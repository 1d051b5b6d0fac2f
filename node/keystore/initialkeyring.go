package keystore

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/gossip/keyring"
	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/internal/state/datadir"
	"github.com/meshgw/meshgw/node/settings"
)

// keyringInterval is well below the minute that a kubelet may take to update a mounted Secret.
const keyringInterval = 10 * time.Second

// InstallInitialKeyring copies the initial keyring to the node's keyring, unless the node already has keys.
//
// From then on the node's own keyring is authoritative, because a rotation changes only that file. The initial keyring
// is usually a Kubernetes Secret. If it falls behind, the next new node cannot join, so running nodes check it.
func InstallInitialKeyring(cfg *settings.Gossip, log zerolog.Logger) error {
	if cfg.InitialKeyringFile == "" {
		return nil
	}
	if !cfg.NeedsInitialKeyring() {
		// A kubelet gives the pod's group access to all files of a volume when it mounts it.
		if err := os.Chmod(cfg.KeyringFile, 0o600); err != nil {
			log.Warn().Err(err).Msg("could not make the keyring private")
		}
		return nil
	}
	data, err := os.ReadFile(cfg.InitialKeyringFile)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(cfg.KeyringFile), 0o700)
	}
	if err == nil {
		err = datadir.ReplaceAnywhere(cfg.KeyringFile, data)
	}
	if err != nil {
		return fmt.Errorf("copy the initial keyring: %w", err)
	}
	log.Info().Str("from", cfg.InitialKeyringFile).Str("to", cfg.KeyringFile).Msg("copied the initial keyring")
	return nil
}

// InitialKeyringProblem returns why a new node could not join with the initial keyring at path, or "" if it could.
// held has the fingerprints of this node's keys, with the primary key first.
func InitialKeyringProblem(path string, held []string, fingerprint func(key []byte) string) string {
	data, err := os.ReadFile(path)
	if err != nil {
		return "the initial keyring cannot be read: " + err.Error()
	}
	keys, err := keyring.Parse(data)
	if err != nil {
		return fmt.Sprintf("the initial keyring %s is invalid: %v", path, err)
	}
	if !slices.ContainsFunc(keys, func(key []byte) bool { return fingerprint(key) == held[0] }) {
		return fmt.Sprintf("the initial keyring %s lacks the current gossip key %s", path, held[0])
	}
	if first := fingerprint(keys[0]); !slices.Contains(held, first) { // a new node encrypts with it
		return fmt.Sprintf("the initial keyring %s begins with the key %s, which is not installed", path, first)
	}
	return ""
}

// WatchInitialKeyring logs each new result of problem, until ctx ends.
func WatchInitialKeyring(ctx context.Context, problem func() string, log zerolog.Logger) {
	logged := ""
	for {
		switch found := problem(); found {
		case logged:
		case "":
			logged = found
			log.Info().Msg("the initial keyring has the current gossip key again")
		default:
			logged = found
			log.Warn().Str("reason", found).
				Msg("a new node could not join: update the initial keyring or its Secret from 'meshgw keys export'")
		}
		if !loop.Pause(ctx, keyringInterval) {
			return
		}
	}
}
