package keyring

import "encoding/hex"

// Fingerprint returns the fingerprint of the gossip key with which a file is sealed, or "" if it is not sealed.
func Fingerprint(file []byte) string { return hex.EncodeToString(keyIDOf(file)) }
