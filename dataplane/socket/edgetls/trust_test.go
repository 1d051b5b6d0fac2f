package edgetls_test

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/test/pki"
)

// withList is a CA file with the revocation list in the file "crl".
type withList struct{ edgetls.ClientCAFile }

func (withList) RevocationFiles() []string       { return []string{"crl"} }
func (withList) RevocationFileFor(string) string { return "crl" }

func TestAFailedReloadDoesNotKeepAClientsAccess(t *testing.T) {
	t.Parallel()
	ca, server := pki.NewCA(t, "clients"), pki.ForHosts(t, "gw.test")
	client := ca.Issue("ann", 7)
	later := time.Now().Add(time.Hour)
	for name, tt := range map[string]struct {
		changed               map[string][]byte
		isAccepted, isBlocked bool
	}{
		"a broken key":                  {changed: map[string][]byte{"key": nil}, isAccepted: true},
		"a revocation and a broken key": {changed: map[string][]byte{"key": nil, "crl": ca.Revoke(later, client)}},
		"an empty CA file":              {changed: map[string][]byte{"ca": nil}, isBlocked: true},
		"a broken revocation list":      {changed: map[string][]byte{"crl": []byte("404")}, isBlocked: true},
	} {
		valid := map[string][]byte{"cert": server.CertPEM(), "key": server.KeyPEM(), "ca": ca.CertPEM(), "crl": ca.Revoke(later)}
		var changed map[string][]byte
		certificates, err := edgetls.New(edgetls.Options{
			Files:     []edgetls.File{{Cert: "cert", Key: "key"}},
			ClientCAs: withList{"ca"},
			Read: func(path string) ([]byte, error) {
				if data, ok := changed[path]; ok {
					return data, nil
				}
				return valid[path], nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		accepts := func() bool { // a resumed session goes through all checks
			state := tls.ConnectionState{DidResume: true, PeerCertificates: []*x509.Certificate{client.Cert}}
			return certificates.Config().VerifyConnection(state) == nil
		}
		changed = tt.changed
		if err := certificates.Reload(); err == nil || accepts() != tt.isAccepted || (certificates.TrustError() != nil) != tt.isBlocked {
			t.Errorf("%s: got the error %v, and the client is accepted: %t", name, err, accepts())
		}
		changed = nil
		if err := certificates.Reload(); err != nil || !accepts() || certificates.TrustError() != nil {
			t.Errorf("%s, corrected: got the error %v, and the client is accepted: %t", name, err, accepts())
		}
	}
}
