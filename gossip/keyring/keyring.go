// Package keyring reads keyring files in Serf's format, which is a JSON array of base64 keys. The first
// key is the primary key, which is used for encryption.
//
// The package also encrypts files with a gossip key (seal.go).
package keyring

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// ErrEmpty is returned for a file without keys, with which gossip would be unencrypted.
var ErrEmpty = errors.New("it holds no key, so gossip would be unencrypted; create one with meshgw keygen")

// FileError marks an error as being about the node's own keyring file. It adds nothing to the text.
type FileError struct{ Err error }

func (e FileError) Error() string { return e.Err.Error() }
func (e FileError) Unwrap() error { return e.Err }

// IsFileError reports whether err is or wraps a FileError.
func IsFileError(err error) bool {
	_, ok := errors.AsType[FileError](err)
	return ok
}

var errForm = errors.New("want a JSON array of base64 keys, as meshgw keygen --keyring FILE writes it")

// Parse returns the keys of a file, at least one. Errors never contain any part of the
// file.
func Parse(data []byte) ([][]byte, error) {
	text, err := textfile.DecodeJSON(data)
	if at, ok := errors.AsType[*textfile.Error](err); ok {
		if strings.HasPrefix(at.Cause, "expected JSON:") { // the JSON parser quotes the file
			return nil, fmt.Errorf("line %d: %w", at.Line, errForm)
		}
		return nil, err
	}
	var encoded []string
	if json.Unmarshal(text, &encoded) != nil {
		return nil, errForm
	}
	if len(encoded) == 0 {
		return nil, ErrEmpty
	}
	keys := make([][]byte, len(encoded))
	var errs []error
	for i, text := range encoded {
		keys[i], err = base64.StdEncoding.DecodeString(textfile.Trim(text))
		n := len(keys[i])
		hasKeySize := n == 16 || n == 24 || n == 32
		if err != nil || !hasKeySize {
			errs = append(errs, fmt.Errorf("key %d: want 16, 24 or 32 bytes in base64", i+1))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return keys, nil
}
