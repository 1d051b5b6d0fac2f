package keystore

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
)

// FileOf returns the file that an authentication method needs, and the field that names it.
// The file is empty if there is none, as with a key set at a URL.
func FileOf(a routetable.Auth) (file, field string) {
	switch {
	case a.JWT != nil && a.JWT.Secret != "":
		return a.JWT.Secret, "auth.jwt.secret"
	case a.JWT != nil && !strings.Contains(a.JWT.JWKS, "://"):
		return a.JWT.JWKS, "auth.jwt.jwks"
	case a.Basic != nil:
		return a.Basic.File, "auth.basic.file"
	}
	return "", ""
}

// CheckSource returns why the file of FileOf, which may be a secret of the mesh, cannot be used. It does not put the
// file to use.
func CheckSource(a routetable.Auth, secrets files.Secrets) error {
	file, _ := FileOf(a)
	if file == "" {
		return nil
	}
	data, err := secrets.Read(file, auth.MaxPasswords)
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		err = failed.Err // without the path, which follows below
	}
	switch {
	case err != nil:
	case a.Basic != nil:
		_, err = auth.ParsePasswords(data)
	case a.JWT.Secret != "":
		_, err = parseSharedSecret(file, data)
	default:
		_, err = auth.ParseKeySet(data)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return nil
}

// parseSharedSecret parses the content of the file or secret at location.
func parseSharedSecret(location string, content []byte) (auth.SharedSecret, error) {
	if files.NamesSecret(location) {
		return auth.DecodeSharedSecret(content)
	}
	return auth.ParseSharedSecret(content)
}
