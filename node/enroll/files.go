package enroll

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/meshgw/meshgw/gossip/keyring"

	"github.com/meshgw/meshgw/node/settings"
)

// Files of an enrolled node in its data directory. settings.MeshTLS names its TLS files.
const (
	StateFile      = "enrollment.snapshot"
	decryptionFile = "mesh-hpke-key.pem"
)

// File is the content of a file with its path.
type File struct {
	Path    string
	Content []byte
}

// Files returns the files with which the node of cfg starts. The certificate is the last file.
func (g *Grant) Files(cfg *settings.Config, id *Identity, now time.Time) ([]File, error) {
	if len(g.GossipKeys) == 0 {
		return nil, errors.New("the mesh sent no gossip key")
	}
	certificate, err := g.State.Authority.issue(cfg.Node.Name, id, now, cfg.MeshTLS.Lifetime)
	if err != nil {
		return nil, fmt.Errorf("issue the node's certificate: %w", err)
	}
	trusted, err := g.State.Authority.validAt(now)
	if err != nil {
		return nil, err
	}
	snapshot, err := json.Marshal(g.State)
	signing, decryption := id.PEM()
	return []File{
		{cfg.MeshTLS.Key, signing},
		{filepath.Join(cfg.DataDir, decryptionFile), decryption},
		{cfg.Gossip.KeyringFile, EncodeKeyring(g.GossipKeys)},
		{cfg.MeshTLS.CA, trusted},
		{filepath.Join(cfg.DataDir, StateFile), keyring.Seal(g.GossipKeys[0], snapshot)},
		{cfg.MeshTLS.Cert, certificate},
	}, err
}

// checkName returns an error unless the node joined with this name.
func (s *state) checkName(name string, id *Identity) error {
	switch own, ok := s.Pins[id.fingerprint()]; {
	case !ok:
		return errors.New(StateFile + " is missing or damaged, so this node has no CA key. " + joinAgain)
	case own.Name != name:
		return fmt.Errorf("this node joined with the name %s. To rename it to %s, it has to join again. %s",
			own.Name, name, joinAgain)
	case s.Pins.current()[name] != id.fingerprint():
		return fmt.Errorf("another machine has joined with the name %s, so this node's key is no longer pinned. %s",
			name, joinAgain)
	}
	return nil
}

func loadIdentity(cfg *settings.Config) (*Identity, error) {
	signing, first := os.ReadFile(cfg.MeshTLS.Key)
	decryption, second := os.ReadFile(filepath.Join(cfg.DataDir, decryptionFile))
	if err := errors.Join(first, second); err != nil {
		return nil, fmt.Errorf("read the node's keys, which 'meshgw init' or 'meshgw join' creates: %w", err)
	}
	return ParseIdentity(signing, decryption)
}

// ReadKeyring returns the keys in a keyring file.
func ReadKeyring(path string) ([][]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read keyring: %w", err)
	}
	keys, err := keyring.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("read keyring %s: %w", path, err)
	}
	return keys, nil
}

// EncodeKeyring returns the content of a keyring file.
func EncodeKeyring(keys [][]byte) []byte {
	content, _ := json.MarshalIndent(keys, "", "  ") // never fails
	return append(content, '\n')
}
