package auth

import (
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
)

// CertificateText describes a certificate in the formats of nginx's $ssl_client variables. All values are
// printable ASCII, so they are safe in a header.
type CertificateText struct {
	Subject, Issuer string // as in RFC 4514
	Serial          string // in upper-case hex
	PEM             string // percent-encoded
}

// lazyText is computed on first use, because few routes need it.
type lazyText struct {
	leaf *x509.Certificate
	once sync.Once
	text CertificateText

	hashOnce sync.Once
	hash     string
}

// thumbprint returns the hash by which a token names the certificate (RFC 8705, section 3.1).
func (c *Certificate) thumbprint() string {
	t := c.text
	t.hashOnce.Do(func() {
		sum := sha256.Sum256(t.leaf.Raw)
		t.hash = base64.RawURLEncoding.EncodeToString(sum[:])
	})
	return t.hash
}

// Text describes the certificate.
func (c *Certificate) Text() CertificateText {
	t := c.text
	t.once.Do(func() {
		encoded := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: t.leaf.Raw})
		t.text = CertificateText{
			Subject: distinguishedName(t.leaf.RawSubject),
			Issuer:  distinguishedName(t.leaf.RawIssuer),
			PEM:     strings.ReplaceAll(url.QueryEscape(string(encoded)), "+", "%20"),
			Serial:  "00",
		}
		if n := t.leaf.SerialNumber; n != nil && n.Sign() != 0 {
			t.text.Serial = fmt.Sprintf("%X", n.Bytes())
		}
	})
	return t.text
}

// distinguishedName formats a name as OpenSSL does. Unlike pkix.Name.String, it keeps the order of the
// attributes, knows emailAddress, DC and UID, and escapes control characters.
func distinguishedName(der []byte) string {
	var name pkix.RDNSequence
	if _, err := asn1.Unmarshal(der, &name); err != nil {
		return ""
	}
	var b strings.Builder
	for _, set := range slices.Backward(name) {
		separator := byte(',')
		for _, attribute := range slices.Backward(set) {
			if b.Len() > 0 {
				b.WriteByte(separator)
			}
			separator = '+'
			b.WriteString(attributeName(attribute.Type) + "=")
			writeEscaped(&b, fmt.Sprint(attribute.Value))
		}
	}
	return b.String()
}

func attributeName(id asn1.ObjectIdentifier) string {
	names := map[string]string{
		"2.5.4.3":                    "CN",
		"2.5.4.4":                    "SN",
		"2.5.4.5":                    "serialNumber",
		"2.5.4.6":                    "C",
		"2.5.4.7":                    "L",
		"2.5.4.8":                    "ST",
		"2.5.4.9":                    "street",
		"2.5.4.10":                   "O",
		"2.5.4.11":                   "OU",
		"2.5.4.12":                   "title",
		"2.5.4.13":                   "description",
		"2.5.4.15":                   "businessCategory",
		"2.5.4.17":                   "postalCode",
		"2.5.4.42":                   "GN",
		"2.5.4.97":                   "organizationIdentifier",
		"1.2.840.113549.1.9.1":       "emailAddress",
		"0.9.2342.19200300.100.1.1":  "UID",
		"0.9.2342.19200300.100.1.25": "DC",
	}
	if name, ok := names[id.String()]; ok {
		return name
	}
	return id.String()
}

// writeEscaped writes the value of an attribute as in RFC 4514, section 2.4.
func writeEscaped(b *strings.Builder, value string) {
	for i := range len(value) {
		switch c := value[i]; {
		case c < ' ' || c > '~':
			fmt.Fprintf(b, `\%02X`, c)
		case strings.IndexByte(`,+"\<>;`, c) >= 0,
			c == '#' && i == 0,
			c == ' ' && (i == 0 || i == len(value)-1):
			b.Write([]byte{'\\', c})
		default:
			b.WriteByte(c)
		}
	}
}
