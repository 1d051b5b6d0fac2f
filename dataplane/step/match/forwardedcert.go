package match

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"net/url"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/internal/auth"
)

// applyForwardedCert uses the certificate that the client has presented to a trusted proxy, which
// has verified it. The certificate of the connection is that of the proxy.
func (id *Identifier) applyForwardedCert(x *exchange.Exchange) {
	x.ClientCert = nil
	x.SNI = ""
	value, count := message.Named(x.Fields, id.ForwardedCert)
	if count != 1 || len(value) == 0 {
		return
	}
	leaf, err := parseForwardedCertificate(value)
	if err != nil {
		id.Log.Debug().Err(err).Str("field", id.ForwardedCert).Msg("client certificate from trusted proxy is malformed")
		return
	}
	x.ClientCert = auth.NewCertificate(leaf)
}

var errForwardedCertificate = errors.New("neither PEM nor base64")

// parseForwardedCertificate reads a certificate as load balancers write it: in base64 between
// colons (RFC 9440), in escaped PEM (nginx, AWS), the same in Cert="" (Envoy), or in base64 with
// its chain after a comma (Traefik).
func parseForwardedCertificate(value []byte) (*x509.Certificate, error) {
	if _, quoted, found := bytes.Cut(value, []byte(`Cert="`)); found {
		value, _ = message.CutByte(quoted, '"')
	}
	text, err := url.PathUnescape(string(value))
	if err != nil {
		return nil, errForwardedCertificate
	}
	if block, _ := pem.Decode([]byte(text)); block != nil {
		return x509.ParseCertificate(block.Bytes)
	}
	encoded, _ := message.CutByte(bytes.Trim([]byte(text), ":"), ',')
	der, err := base64.StdEncoding.AppendDecode(nil, encoded)
	if err != nil {
		return nil, errForwardedCertificate
	}
	return x509.ParseCertificate(der)
}
