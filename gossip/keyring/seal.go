package keyring

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"errors"

	"github.com/meshgw/meshgw/gossip/stream"
)

// This file encrypts files with a gossip key, so that a copy of a file alone does not reveal its content.

// header begins the files that Seal returns. The ID of the key follows.
const header = "meshgw sealed file 1\n"

// missingKeyError is the error of Open for a file whose key is not in the keyring.
type missingKeyError struct{}

func (missingKeyError) Error() string {
	return "encrypted with a gossip key that is not in the keyring"
}

// MissingKey lets packages that do not import gossip tell this error from a damaged file.
func (missingKeyError) MissingKey() {}

// Seal encrypts the content of a file.
func Seal(key, data []byte) []byte { return AppendSealed(nil, key, data) }

// AppendSealed appends the result of Seal to dst, which must not overlap data.
func AppendSealed(dst, key, data []byte) []byte {
	return fileCipher(key).Seal(append(append(dst, header...), stream.KeyID(key)...), nil, data, nil)
}

// Open decrypts a file that was sealed with one of the keys. It returns a file that is not sealed unchanged.
func Open(keys [][]byte, file []byte) ([]byte, error) {
	rest, ok := bytes.CutPrefix(file, []byte(header))
	if !ok {
		return file, nil
	}
	idSize := len(stream.KeyID(nil))
	if len(rest) < idSize {
		return nil, errors.New("the file is cut off")
	}
	id, text := rest[:idSize], rest[idSize:]
	for _, key := range keys {
		// Each key is tried, because the ID may be the damaged part of the file.
		data, err := fileCipher(key).Open(nil, nil, text, nil)
		if err == nil || bytes.Equal(id, stream.KeyID(key)) {
			return data, err
		}
	}
	return nil, missingKeyError{}
}

// SameKey reports whether two files are sealed with the same key, or are both not sealed.
func SameKey(a, b []byte) bool { return bytes.Equal(keyIDOf(a), keyIDOf(b)) }

func keyIDOf(file []byte) []byte {
	rest, ok := bytes.CutPrefix(file, []byte(header))
	if !ok {
		return nil
	}
	return rest[:min(len(rest), len(stream.KeyID(nil)))]
}

// fileCipher returns the cipher for files. It makes a random nonce for each.
func fileCipher(key []byte) cipher.AEAD {
	// None of the three fails with keys of 32 bytes.
	derived, err := hkdf.Key(sha256.New, key, nil, header, 32)
	if err != nil {
		panic(err)
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		panic(err)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err)
	}
	return aead
}
