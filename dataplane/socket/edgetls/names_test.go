package edgetls_test

import (
	"crypto/tls"
	"slices"
	"strconv"
	"testing"

	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/pki"
)

func TestTheFirstFileThatIsValidForANameIsChosen(t *testing.T) {
	t.Parallel()
	content := map[string][]byte{}
	var files []edgetls.File
	for i, hosts := range [][]string{{"default.test"}, {"a.shop.test", "Blog.test"}, {"*.shop.test"}, {"b.shop.test", "shop.test"}, {"127.0.0.2", "::1"}} {
		name := strconv.Itoa(i)
		identity := pki.ForHosts(t, hosts...)
		content[name] = append(identity.CertPEM(), identity.KeyPEM()...)
		files = append(files, edgetls.File{Cert: name, Key: name})
	}
	certificates, err := edgetls.New(edgetls.Options{
		Read:      func(path string) ([]byte, error) { return content[path], nil },
		Files:     files,
		ClientCAs: new(routetable.ListenerTLS).CAs(),
	})
	if err != nil {
		t.Fatal(err)
	}
	position := func(c *tls.Certificate) int {
		if c == nil {
			return -1
		}
		return slices.Index(certificates.Leaves(), c.Leaf)
	}
	for name, want := range map[string]int{
		"a.shop.test": 1, "BLOG.test": 1, "blog.test.": 1, "b.shop.test": 2, "c.Shop.test": 2, "shop.test": 3,
		"127.0.0.2": 4, "[0:0::1]": 4, "a.b.shop.test": -1, "other.test": -1,
	} {
		if got := position(certificates.Certificate(name)); got != want {
			t.Errorf("%s: got the file %d, want %d", name, got, want)
		}
		shown, err := certificates.Config().GetCertificate(&tls.ClientHelloInfo{
			ServerName: name, SupportedVersions: []uint16{tls.VersionTLS13}, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256},
		})
		if got := position(shown); err != nil || got != max(want, 0) {
			t.Errorf("%s: a handshake got the file %d with the error %v, want %d", name, got, err, max(want, 0))
		}
	}
}
