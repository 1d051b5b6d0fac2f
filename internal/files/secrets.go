package files

import (
	"fmt"
	"strings"
)

// Secrets finds a secret of the mesh, which a route table can name instead of a file: secret:NAME. The
// version changes with the content. nil = there are no secrets.
type Secrets func(name string) (content []byte, version uint64, ok bool)

const secretPrefix = "secret:"

// PreviousSuffix follows the name of a secret to ask for its content in the last valid pair of certificate and key.
// The name of a secret cannot contain it.
const PreviousSuffix = "#previous"

// SecretPath returns the path by which a route table names a secret.
func SecretPath(name string) string { return secretPrefix + name }

// NamesSecret reports whether path stands for a secret.
func NamesSecret(path string) bool { return strings.HasPrefix(path, secretPrefix) }

// Read is the function Read for a path that may name a secret.
func (s Secrets) Read(path string, limit int) ([]byte, error) {
	name, ok := strings.CutPrefix(path, secretPrefix)
	if !ok {
		return Read(path, limit)
	}
	if s != nil {
		if content, _, ok := s(name); ok {
			return fromOldFormats(content), nil
		}
	}
	return nil, fmt.Errorf("the mesh has no secret %s", name)
}

// Version returns the version of the secret that path names; 0 for a file, and if there is no such
// secret.
func (s Secrets) Version(path string) uint64 {
	name, ok := strings.CutPrefix(path, secretPrefix)
	if !ok || s == nil {
		return 0
	}
	_, version, _ := s(name)
	return version
}
