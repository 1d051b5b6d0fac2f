package pemfile

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// This file checks certificate chains against certificate revocation lists (RFC 5280, section 5). As in nginx and
// Envoy, every CA that has signed a certificate of the chain must have a current list.

// ErrNoCurrentList means that a CA has no list or only an expired list, so that none of its certificates is accepted.
var ErrNoCurrentList = errors.New("no current revocation list")

// Revocations are the revocation lists of one file. They are safe for concurrent use.
type Revocations struct {
	byIssuer map[string][]*list
}

type list struct {
	signed  *pkix.CertificateList
	serials map[string]struct{}
	signer  atomic.Pointer[x509.Certificate] // the CA whose signature was verified, so that a long list is hashed only once
}

// ParseRevocations reads the content of a PEM or DER file. Errors begin with name.
func ParseRevocations(name string, data []byte) (*Revocations, error) {
	found, err := revocationLists(name, data)
	if err != nil {
		return nil, err
	}
	all := &Revocations{byIssuer: map[string][]*list{}}
	for _, f := range found {
		l, err := parse(f.DER)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Place, err)
		}
		issuer := l.signed.TBSCertList.Issuer.String()
		all.byIssuer[issuer] = append(all.byIssuer[issuer], l)
	}
	return all, nil
}

func parse(der []byte) (*list, error) {
	//nolint:staticcheck // ParseRevocationList rejects version 1, which openssl ca writes by default
	signed, err := x509.ParseDERCRL(der)
	if err != nil {
		return nil, errors.New("the revocation list is damaged, or it is not a revocation list")
	}
	for _, e := range signed.TBSCertList.Extensions {
		if e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 27}) {
			return nil, errors.New("delta revocation lists are not supported: use the CA's complete list")
		}
	}
	l := &list{signed: signed, serials: make(map[string]struct{}, len(signed.TBSCertList.RevokedCertificates))}
	for _, entry := range signed.TBSCertList.RevokedCertificates {
		l.serials[entry.SerialNumber.String()] = struct{}{}
	}
	signed.TBSCertList.RevokedCertificates = nil
	return l, nil
}

// Check returns nil if one of the verified chains has no revoked certificate and a current list for each of its CAs.
func (all *Revocations) Check(chains [][]*x509.Certificate, now time.Time) error {
	err := errors.New("the certificate has not been verified")
	accepted := false
	for _, chain := range chains {
		// A file of CAs often holds an intermediate CA beside its root, and then a chain ends at the intermediate.
		last := chain[len(chain)-1]
		for _, l := range all.byIssuer[issuerOf(last)] {
			if l.has(last) && !bytes.Equal(last.RawIssuer, last.RawSubject) {
				return errRevoked(last)
			}
		}
		if err = all.checkChain(chain, now); err == nil {
			accepted = true
		}
	}
	if accepted {
		return nil
	}
	return err
}

func (all *Revocations) checkChain(chain []*x509.Certificate, now time.Time) error {
	for i, cert := range chain[:len(chain)-1] {
		err := fmt.Errorf("%w: no list is signed by %q", ErrNoCurrentList, cert.Issuer)
		for _, l := range all.byIssuer[issuerOf(cert)] {
			switch next := l.signed.TBSCertList.NextUpdate; {
			case !l.isSignedBy(chain[i+1]):
			case l.has(cert):
				return errRevoked(cert)
			case next.IsZero() || !now.After(next):
				err = nil
			case err != nil:
				err = fmt.Errorf("%w: the list of %q expired at %s",
					ErrNoCurrentList, cert.Issuer, next.Format(time.RFC3339))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func errRevoked(cert *x509.Certificate) error {
	return fmt.Errorf("the certificate %q with serial number %X is revoked", cert.Subject, cert.SerialNumber)
}

// issuerOf returns the key of a certificate's issuer in Revocations.byIssuer.
func issuerOf(cert *x509.Certificate) string {
	var name pkix.RDNSequence
	_, _ = asn1.Unmarshal(cert.RawIssuer, &name) // no list is found for a name that cannot be read
	return name.String()
}

func (l *list) has(cert *x509.Certificate) bool {
	_, found := l.serials[cert.SerialNumber.String()]
	return found
}

func (l *list) isSignedBy(ca *x509.Certificate) bool {
	if known := l.signer.Load(); known != nil {
		return bytes.Equal(known.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo)
	}
	if ca.CheckCRLSignature(l.signed) != nil { //nolint:staticcheck // see parse
		return false
	}
	l.signer.Store(ca)
	return true
}
