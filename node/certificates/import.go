package certificates

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/internal/state/saved"
	"github.com/meshgw/meshgw/node/certificates/issuance"
)

const maxImported = 1000 // certificates of one call, which are held in memory several times

// Import stores existing certificates under each of their names that the mesh would renew. They are on disk when Import
// returns. If one certificate is damaged, nothing is stored. Errors are *api.Problem.
func (a *Automatic) Import(offered []api.CertificateWithKey) ([]api.ImportedCertificate, error) {
	if len(offered) > maxImported {
		return nil, api.NewProblem(
			http.StatusUnprocessableEntity,
			"nothing was imported: the request has %d certificates, and at most %d are allowed",
			len(offered),
			maxImported,
		)
	}
	byName, err := a.bestByName(offered)
	if err != nil {
		return nil, err
	}
	n := a.names.Load()
	results := map[string]string{}
	usable := map[string]issuance.Certificate{}
	for name, c := range byName {
		c.OnDemand = a.renewalURL(n, name) != ""
		switch {
		case !isValidAt(a.now(), c):
			results[name] = api.ImportInvalid
		case !c.OnDemand && !n.wants(name):
			results[name] = api.ImportUnused
		default:
			results[name] = api.ImportKept
			usable[name] = c
		}
	}
	stored, err := a.commitImport(usable)
	if err != nil {
		return nil, err
	}
	for _, name := range stored {
		results[name] = api.ImportDone
	}
	all := []api.ImportedCertificate{}
	for _, name := range slices.Sorted(maps.Keys(results)) {
		all = append(all, api.ImportedCertificate{Name: name, Result: results[name], Until: byName[name].Until})
	}
	return all, nil
}

func (a *Automatic) commitImport(certificates map[string]issuance.Certificate) (stored []string, err error) {
	changed, err := a.file.Commit("import", func() (change []byte, err error) {
		change, stored, err = a.store.PrepareImport(a.now(), certificates, isBetter)
		return change, err
	})
	if err != nil {
		return nil, saved.Problem("import", err)
	}
	if changed {
		a.publish()
		a.push()
		a.log.Info().Int("names", len(stored)).Msg("imported certificates")
	}
	return stored, nil
}

func isValidAt(now time.Time, c issuance.Certificate) bool {
	return !now.Before(c.From) && now.Before(c.Until)
}

// isBetter reports whether clients are better served with c than with old.
func isBetter(now time.Time, c, old issuance.Certificate) bool {
	switch {
	case isValidAt(now, c) != isValidAt(now, old):
		return isValidAt(now, c)
	case isSelfSigned(c) != isSelfSigned(old):
		return isSelfSigned(old)
	case c.Until.Equal(old.Until): // the old chain may lack an intermediate certificate
		return len(c.Chain) > len(old.Chain)
	}
	return c.Until.After(old.Until)
}

func isSelfSigned(c issuance.Certificate) bool {
	block, _ := pem.Decode([]byte(c.Chain))
	if block == nil {
		return false
	}
	leaf, err := x509.ParseCertificate(block.Bytes)
	return err == nil && bytes.Equal(leaf.RawIssuer, leaf.RawSubject) &&
		leaf.CheckSignature(leaf.SignatureAlgorithm, leaf.RawTBSCertificate, leaf.Signature) == nil
}

// bestByName returns the best certificate for each name, which may be invalid.
func (a *Automatic) bestByName(offered []api.CertificateWithKey) (map[string]issuance.Certificate, error) {
	byName := map[string]issuance.Certificate{}
	for i, pair := range offered {
		c, names, err := readImported(pair)
		if err != nil {
			return nil, api.NewProblem(
				http.StatusUnprocessableEntity,
				"nothing was imported: certificates[%d]: %v",
				i,
				err,
			)
		}
		for _, name := range names {
			if other, has := byName[name]; has && !isBetter(a.now(), c, other) {
				continue
			}
			c.Renew = usualRenewal(c.Life)
			if isSelfSigned(c) { // a placeholder, which may last for years
				c.Renew = c.From
			}
			byName[name] = c
		}
	}
	return byName, nil
}

// readImported returns the record of a certificate, and the names that it is valid for.
func readImported(offered api.CertificateWithKey) (c issuance.Certificate, names []string, err error) {
	texts := map[string]string{"chain": offered.Chain, "key": offered.Key}
	pair, err := pemfile.Pair("chain", "key", func(field string) ([]byte, error) { return []byte(texts[field]), nil })
	if err != nil {
		return c, nil, err
	}
	names = namesOf(pair.Leaf)
	if len(names) == 0 {
		return c, nil, errors.New("the certificate has no host name or IP address")
	}
	var chain []byte
	for _, der := range pair.Certificate {
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	c.Chain = string(chain)
	c.Life = issuance.Life{
		From:     pair.Leaf.NotBefore,
		Until:    pair.Leaf.NotAfter,
		Ordered:  pair.Leaf.NotBefore,
		Imported: true,
	}
	c.Key, err = encodeKey(pair.PrivateKey) // a revocation needs PKCS #8
	return c, names, err
}

// namesOf returns the host names and addresses of a certificate, in lower case.
func namesOf(c *x509.Certificate) []string {
	names := slices.Clone(c.DNSNames)
	for _, address := range c.IPAddresses {
		names = append(names, address.String())
	}
	return lowered(names)
}
