package pemfile

import (
	"fmt"
)

// revocationList is a certificate revocation list that has not been parsed yet.
type revocationList struct {
	DER   []byte
	Place string // the path and, in a PEM file, the line; for error messages
}

// revocationLists returns the revocation lists in the content of a PEM or DER file. A file without any is an error.
func revocationLists(path string, data []byte) ([]revocationList, error) {
	if isBinary(data) { // DER, as CAs publish their lists
		return []revocationList{{data, path}}, nil
	}
	blocks, err := blocksIn(data)
	if err != nil {
		return nil, withPath(path, err)
	}
	var all []revocationList
	for _, b := range blocks {
		place := fmt.Sprintf("%s:%d", path, b.line)
		if b.err != nil {
			return nil, fmt.Errorf("%s: %w", place, b.err)
		}
		if b.kind == "X509 CRL" {
			all = append(all, revocationList{b.data, place})
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: no revocation list found: expected -----BEGIN X509 CRL-----%s",
			path, foundInstead(blocks))
	}
	return all, nil
}
