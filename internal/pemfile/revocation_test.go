package pemfile_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/test/pki"
)

func TestEveryCAOfAChainNeedsACurrentListWithoutItsCertificate(t *testing.T) {
	t.Parallel()
	root := pki.NewCA(t, "root")
	team := root.Issue("team", 2)
	ann, bob := team.Issue("ann", 3), team.Issue("bob", 4)
	now := time.Now()
	later := now.Add(time.Hour)
	whole, short := []*x509.Certificate{ann.Cert, team.Cert, root.Cert}, []*x509.Certificate{ann.Cert, team.Cert}
	for name, test := range map[string]struct {
		chain []*x509.Certificate
		file  []byte
		want  string
	}{
		"another client is revoked":       {whole, slices.Concat(root.Revoke(later), team.Revoke(later, bob)), "<nil>"},
		"another CA revokes that serial":  {whole, slices.Concat(root.Revoke(later, ann), team.Revoke(later)), "<nil>"},
		"the client is revoked":           {whole, slices.Concat(root.Revoke(later), team.Revoke(later), team.Revoke(later, ann)), `"CN=ann" with serial number 3 is revoked`},
		"the intermediate is revoked":     {whole, slices.Concat(root.Revoke(later, team), team.Revoke(later)), `"CN=team" with serial number 2 is revoked`},
		"a trusted intermediate, revoked": {short, slices.Concat(root.Revoke(later, team), team.Revoke(later)), `"CN=team" with serial number 2 is revoked`},
		"the root has no list":            {whole, team.Revoke(later), `no list is signed by "CN=root"`},
		"another key signed the list":     {short, pki.NewCA(t, "team").Revoke(later), `no list is signed by "CN=team"`},
		"the list has expired":            {short, team.Revoke(now.Add(-time.Hour)), "expired at"},
	} {
		lists, err := pemfile.ParseRevocations("ca.crl", test.file)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(lists.Check([][]*x509.Certificate{test.chain}, now)); !strings.Contains(got, test.want) {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestAListIsReadAsPeopleSaveItOrTheErrorSaysWhy(t *testing.T) {
	t.Parallel()
	ca := pki.NewCA(t, "root")
	text := ca.Revoke(time.Now())
	block, _ := pem.Decode(text)
	version1, err := os.ReadFile("testdata/version1.crl") // by openssl ca -gencrl
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		file []byte
		want string
	}{
		"DER":           {block.Bytes, "<nil>"},
		"version 1":     {version1, "<nil>"},
		"Windows":       {[]byte("\uFEFF" + strings.ReplaceAll(string(text), "\n", "\r\n")), "<nil>"},
		"beside its CA": {slices.Concat(ca.CertPEM(), text), "<nil>"},
		"empty":         {nil, "ca.crl: no revocation list found"},
		"a certificate": {ca.CertPEM(), "got a certificate"},
		"cut off":       {text[:100], "ca.crl:1: the block that begins here has no end"},
		"cut off DER":   {block.Bytes[:100], "ca.crl: the revocation list is damaged"},
	} {
		if _, err := pemfile.ParseRevocations("ca.crl", test.file); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %s", name, err, test.want)
		}
	}
}
