package gossip

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"

	"github.com/meshgw/meshgw/gossip/stream"
)

// sealedFile begins the files that Seal returns. The id of the key follows.
const sealedFile = "meshgw sealed file 1\n"

// missingKeyError is the error of Unseal for a file whose key is not in the keyring.
type missingKeyError struct{}

func (missingKeyError) Error() string {
	return "encrypted with a gossip key that is not in the keyring"
}

// MissingKey lets packages that do not import gossip tell this error from a damaged file.
func (missingKeyError) MissingKey() {}

// PrimaryKey returns the fingerprint of the key with which this node encrypts; empty without a
// keyring.
func (m *Mesh) PrimaryKey() string {
	keys := m.keyring()
	if keys == nil {
		return ""
	}
	return Fingerprint(keys.GetPrimaryKey())
}

// Seal encrypts the content of a file with the primary key, so that a copy of the disk does not
// reveal it. Without a keyring it returns data.
func (m *Mesh) Seal(data []byte) []byte {
	keys := m.keyring()
	if keys == nil {
		return data
	}
	key := keys.GetPrimaryKey()
	header := append([]byte(sealedFile), stream.KeyID(key)...)
	return fileCipher(key).Seal(header, nil, data, nil)
}

// Unseal returns what Seal was called with. The key must still be in the keyring.
func (m *Mesh) Unseal(file []byte) ([]byte, error) {
	sealed, ok := bytes.CutPrefix(file, []byte(sealedFile))
	if !ok {
		return file, nil // written without a keyring
	}
	if keys := m.keyring(); keys != nil {
		for _, key := range keys.GetKeys() {
			if text, ok := bytes.CutPrefix(sealed, stream.KeyID(key)); ok {
				return fileCipher(key).Open(nil, nil, text, nil)
			}
		}
	}
	return nil, missingKeyError{}
}

// fileCipher returns the cipher for files. It makes a random nonce for each.
func fileCipher(key []byte) cipher.AEAD {
	// None of the three fails with keys of 32 bytes.
	derived, err := hkdf.Key(sha256.New, key, nil, sealedFile, 32)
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
