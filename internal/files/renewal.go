package files

import (
	"crypto/tls"

	"github.com/meshgw/meshgw/internal/pemfile"
)

// ValidPair is a certificate with its key, and the paths from which the two were read.
type ValidPair struct {
	tls.Certificate
	CertPath, KeyPath string
}

// LastValidPair is like pemfile.Pair, but bridges the renewal of a pair that is kept in secrets of the mesh. The two secrets are
// replaced one after the other. While they don't match, it tries their previous content and returns the matching
// pair that expires last. If no pair matches, the error is that of the current content.
func LastValidPair(certPath, keyPath string, read pemfile.Reader) (ValidPair, error) {
	current, err := pemfile.Pair(certPath, keyPath, read)
	if err == nil {
		return ValidPair{current, certPath, keyPath}, nil
	}
	var best ValidPair
	for _, cert := range withPrevious(certPath) {
		for _, key := range withPrevious(keyPath) {
			if cert == certPath && key == keyPath {
				continue
			}
			pair, err := pemfile.Pair(cert, key, read)
			if err == nil && (best.Leaf == nil || pair.Leaf.NotAfter.After(best.Leaf.NotAfter)) {
				best = ValidPair{pair, cert, key}
			}
		}
	}
	if best.Leaf == nil {
		return best, err
	}
	return best, nil
}

func withPrevious(path string) []string {
	if NamesSecret(path) {
		return []string{path, path + PreviousSuffix}
	}
	return []string{path}
}
