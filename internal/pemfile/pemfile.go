// Package pemfile reads certificates and keys from PEM files as people save and paste them:
// indented, quoted, without line breaks between blocks, in any order. If any part of a file
// cannot be read, the whole file is rejected, with the line and the reason.
//
// blocks.go finds and decodes the PEM blocks, pemfile.go reads certificates, and pair.go
// combines a certificate chain with its key. revocation.go reads revocation lists, and revocation_check.go
// checks certificate chains against them.
package pemfile

import (
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// Reader returns the content of a file, like os.ReadFile.
type Reader func(path string) ([]byte, error)

// Pool returns a pool of the CA certificates in the file at path.
func Pool(path string, read Reader) (*x509.CertPool, error) {
	all, err := Certificates(path, read)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, ca := range all {
		pool.AddCert(ca)
	}
	return pool, nil
}

// Certificates returns all certificates in the file at path. A file without any is an
// error.
func Certificates(path string, read Reader) ([]*x509.Certificate, error) {
	data, err := read(path)
	if err != nil {
		return nil, err
	}
	return certificatesIn(path, data)
}

// maxProblems is the maximum number of errors reported for one file.
const maxProblems = 10

func certificatesIn(path string, data []byte) ([]*x509.Certificate, error) {
	if binary, err := x509.ParseCertificates(data); err == nil && len(binary) > 0 {
		return binary, nil // DER, as Windows exports certificates
	}
	blocks, err := blocksIn(data)
	if err != nil {
		return nil, withPath(path, err)
	}
	var all []*x509.Certificate
	var problems []error
	for _, b := range blocks {
		cert, err := b.certificate()
		if cert != nil {
			all = append(all, cert)
		}
		if err != nil && len(problems) < maxProblems {
			problems = append(problems, fmt.Errorf("%s:%d: %w", path, b.line, err))
		}
	}
	if len(problems) == 0 && len(all) == 0 {
		const format = "%s: no certificate found: expected -----BEGIN CERTIFICATE-----%s"
		problems = append(problems, fmt.Errorf(format, path, foundInstead(blocks)))
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return all, nil
}

// certificate parses the certificate of a block. It returns nil without an error for other
// blocks.
func (b *block) certificate() (*x509.Certificate, error) {
	switch {
	case b.err != nil:
		return nil, b.err
	case b.kind == "PKCS7" || b.kind == "CMS":
		return nil, errors.New("PKCS #7 is not supported: convert the file with openssl pkcs7 -print_certs")
	case !b.isCertificate():
		return nil, nil // keys and the like may stand beside certificates
	}
	data := b.data
	var first asn1.RawValue
	// OpenSSL appends its trust settings to a trusted certificate.
	if rest, err := asn1.Unmarshal(data, &first); err == nil && b.kind == "TRUSTED CERTIFICATE" {
		data = data[:len(data)-len(rest)]
	}
	cert, err := x509.ParseCertificate(data)
	if err != nil {
		return nil, fmt.Errorf("the certificate that begins here is damaged: %w", err)
	}
	return cert, nil
}

// foundInstead describes what the file contains instead, for an error message.
func foundInstead(blocks []block) string {
	if len(blocks) == 0 {
		return ""
	}
	return ", got a " + blocks[0].name()
}

func withPath(path string, err error) error {
	if at, ok := errors.AsType[*textfile.Error](err); ok {
		return fmt.Errorf("%s:%d: %s", path, at.Line, at.Cause)
	}
	return fmt.Errorf("%s: %w", path, err)
}
