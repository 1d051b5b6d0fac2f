package keyring_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/meshgw/meshgw/gossip/keyring"
)

// A node with a file whose key is missing asks for the old keyring, and may refuse to start.
func TestDamageIsNotTakenForAMissingKey(t *testing.T) {
	key := bytes.Repeat([]byte{1}, 32)
	otherKey := bytes.Repeat([]byte{2}, 32)
	content := []byte("a private key")
	file := keyring.Seal(key, content)
	if _, err := keyring.Open([][]byte{otherKey}, file); !isMissingKey(err) {
		t.Errorf("with another key: got %v, want a missing key", err)
	}
	afterFirstLine := bytes.IndexByte(file, '\n') + 1
	for at := afterFirstLine; at < len(file); at++ {
		changed := bytes.Clone(file)
		changed[at] ^= 1
		for how, damaged := range map[string][]byte{"changed": changed, "cut": file[:at]} {
			got, err := keyring.Open([][]byte{otherKey, key}, damaged)
			if isMissingKey(err) || (err == nil && !bytes.Equal(got, content)) {
				t.Errorf("%s at byte %d: got %q, %v", how, at, got, err)
			}
		}
	}
}

func isMissingKey(err error) bool {
	_, ok := errors.AsType[interface {
		error
		MissingKey()
	}](err)
	return ok
}
