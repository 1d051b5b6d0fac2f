// Package certfiles finds certificates and their keys in the files of other ACME clients.
package certfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/pemfile"
)

const maxFile = 1 << 20 // bytes; a chain has a few KB

// Found is the result of Read.
type Found struct {
	Certificates []api.CertificateWithKey
	Staging      []string // the files that were skipped because no client trusts their CA
	Unchained    []string // the files of Certificates that have no certificate of their issuer
}

// Read reads certificate files, and searches directories for them. keyFile is empty, or has the key of the only
// certificate file. Read reports all damaged files together, and a directory without any certificate.
func Read(paths []string, keyFile string) (Found, error) {
	var found Found
	var errs []error
	for _, path := range paths {
		info, err := os.Stat(path)
		switch {
		case err != nil:
		case !info.IsDir():
			err = found.addFile(path, keyFile)
		case keyFile != "":
			err = fmt.Errorf("%s is a directory, and --private-key needs a certificate file", path)
		default:
			err = found.addDirectory(path)
		}
		errs = append(errs, err)
	}
	return found, errors.Join(errs...)
}

func (f *Found) addFile(path, keyFile string) error {
	if keyFile == "" {
		keyFile = keyBeside(path)
	}
	pair, err := pemfile.Pair(path, keyFile, read)
	if err != nil {
		return err
	}
	if !hasNames(pair.Leaf) {
		return fmt.Errorf("%s: the certificate has no host name or IP address", path)
	}
	return f.add(path, pair)
}

func (f *Found) addDirectory(root string) error {
	before := len(f.Certificates) + len(f.Staging)
	var errs []error
	// The separator makes WalkDir follow a root that is a symbolic link.
	_ = filepath.WalkDir(root+string(filepath.Separator), func(path string, entry fs.DirEntry, err error) error {
		isFile := err == nil && !entry.IsDir()
		if isFile && isCertificateFile(entry.Name()) && !isCAFile(path) {
			err = f.addFile(path, "")
		}
		errs = append(errs, err)
		return nil
	})
	err := errors.Join(errs...)
	if err == nil && len(f.Certificates)+len(f.Staging) == before {
		return fmt.Errorf("%s has no certificates: expected NAME.crt with NAME.key, or fullchain.pem with privkey.pem",
			root)
	}
	return err
}

func (f *Found) add(path string, pair tls.Certificate) error {
	if strings.Contains(pair.Leaf.Issuer.CommonName, "(STAGING)") {
		f.Staging = append(f.Staging, path)
		return nil
	}
	if len(pair.Certificate) == 1 && !bytes.Equal(pair.Leaf.RawIssuer, pair.Leaf.RawSubject) {
		f.Unchained = append(f.Unchained, path)
	}
	var chain []byte
	for _, der := range pair.Certificate {
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return fmt.Errorf("%s: encode the key: %w", path, err)
	}
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	f.Certificates = append(f.Certificates, api.CertificateWithKey{Chain: string(chain), Key: string(keyPEM)})
	return nil
}

// isCertificateFile ignores hidden files, such as those that macOS adds to a copy.
func isCertificateFile(name string) bool {
	return name == "fullchain.pem" || (filepath.Ext(name) == ".crt" && !strings.HasPrefix(name, "."))
}

// isCAFile reports whether a file has only certificates without names, such as those of Caddy's own CA.
func isCAFile(path string) bool {
	chain, err := pemfile.Certificates(path, read)
	return err == nil && !slices.ContainsFunc(chain, hasNames)
}

func hasNames(c *x509.Certificate) bool { return len(c.DNSNames)+len(c.IPAddresses) > 0 }

// keyBeside returns the file that has the key for a certificate file. If there is no such file, the key has to be in the
// certificate file itself.
func keyBeside(path string) string {
	key := strings.TrimSuffix(path, filepath.Ext(path)) + ".key"
	if filepath.Base(path) == "fullchain.pem" {
		key = filepath.Join(filepath.Dir(path), "privkey.pem")
	}
	if _, err := os.Lstat(key); errors.Is(err, fs.ErrNotExist) {
		return path
	}
	return key
}

func read(path string) ([]byte, error) { return files.Read(path, maxFile) }
