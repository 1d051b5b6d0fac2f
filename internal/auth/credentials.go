package auth

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
)

// HashKey returns the SHA-256 of an API key. Keys are stored and looked up by this hash
// only. The lookup needs no constant time, because a client cannot choose the hash of a key
// that it does not know.
func HashKey(key []byte) [32]byte { return sha256.Sum256(key) }

// Bearer returns the token of an Authorization header (RFC 6750, section 2.1).
func Bearer(authorization []byte) ([]byte, bool) {
	return credentialsFor(authorization, "bearer")
}

// Login is a user name and a password as a client sent them.
type Login struct{ Name, Password []byte }

// maxLogin is the maximum length of user name, colon and password.
const maxLogin = 255 + 1 + maxPassword

// Basic returns the user name and password of an Authorization header (RFC 7617). They are
// decoded into scratch if it is large enough, else into new memory.
func Basic(scratch, authorization []byte) (Login, bool) {
	text, ok := credentialsFor(authorization, "basic")
	if !ok || base64.StdEncoding.DecodedLen(len(text)) > maxLogin+2 {
		return Login{}, false
	}
	plain, err := base64.StdEncoding.AppendDecode(scratch[:0], text)
	if err != nil {
		return Login{}, false
	}
	name, password, ok := bytes.Cut(plain, []byte{':'})
	return Login{Name: name, Password: password}, ok && len(name) > 0 && len(plain) <= maxLogin
}

// credentialsFor returns the credentials of an Authorization header if it has the named scheme,
// which is not case-sensitive.
func credentialsFor(authorization []byte, name string) ([]byte, bool) {
	scheme, rest, ok := bytes.Cut(authorization, []byte{' '})
	rest = bytes.Trim(rest, " ")
	if !ok || len(rest) == 0 || !bytes.EqualFold(scheme, []byte(name)) {
		return nil, false
	}
	return rest, true
}
