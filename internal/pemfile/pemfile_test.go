package pemfile_test

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"os"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/test/pki"
)

// authority is a certificate with its key in PEM.
type authority struct {
	*pki.Identity
	text, key string
}

// issue returns a certificate signed by by, or self-signed if by is nil.
func issue(tb testing.TB, name string, by *authority) *authority {
	tb.Helper()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, DNSNames: []string{name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	var id *pki.Identity
	if by == nil {
		id = pki.SelfSigned(tb, template)
	} else {
		id = by.Sign(template)
	}
	return &authority{id, string(id.CertPEM()), string(id.KeyPEM())}
}

func encoded(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// files is an in-memory Reader.
type files map[string]string

func (f files) read(path string) ([]byte, error) {
	text, ok := f[path]
	if !ok {
		return nil, os.ErrNotExist
	}
	return []byte(text), nil
}

func TestAllCertificatesHoweverTheFileIsSaved(t *testing.T) {
	old, next := issue(t, "old", nil), issue(t, "next", nil)
	both := old.text + next.text
	indented := strings.ReplaceAll(both, "\n", "\n    ")
	for name, text := range map[string]string{
		"as written":                  both,
		"byte order mark":             "\ufeff" + both,
		"marks in each, joined":       "\ufeff" + old.text + "\ufeff" + next.text,
		"line ends of Windows":        strings.ReplaceAll(both, "\n", "\r\n"),
		"line ends of an old Mac":     strings.ReplaceAll(both, "\n", "\r"),
		"joined without a line break": strings.TrimSpace(old.text) + next.text,
		"last line without an end":    strings.TrimSpace(both),
		"indented":                    "    " + indented,
		"indented by no-break spaces": "\u00a0" + strings.ReplaceAll(both, "\n", "\n\u00a0"),
		"cited in a mail":             "> " + strings.ReplaceAll(both, "\n", "\n> "),
		"a string of a program":       `"` + strings.ReplaceAll(both, "\n", `\n`) + `"`,
		"such a string, escaped":      `"` + strings.ReplaceAll(both, "\n", `\\n`) + `"`,
		"quoted, line by line":        `"` + strings.ReplaceAll(both, "\n", "\\n\" \\\n\"") + `"`,
		"all in one line":             strings.ReplaceAll(both, "\n", " "),
		"empty lines between":         strings.ReplaceAll(both, "\n", "\n\n"),
		"a no-break space in a mark":  strings.ReplaceAll(both, "BEGIN CERT", "BEGIN\u00a0CERT"),
		"dashes of a word processor":  strings.NewReplacer("-----BEGIN", "—–BEGIN", "-----END", "—–END").Replace(both),
		"with text around":            "# gr\xfc\xdfe\nsubject=CN = old\n" + old.text + "Bag Attributes: <none>\n" + old.key + next.text + "end\n",
		"DER":                         string(old.Cert.Raw) + string(next.Cert.Raw),
	} {
		all, err := pemfile.Certificates("ca.pem", files{"ca.pem": text}.read)
		if err != nil || len(all) != 2 || !all[0].Equal(old.Cert) || !all[1].Equal(next.Cert) {
			t.Errorf("%s: got %d certificates, %v", name, len(all), err)
		}
	}
}

func TestACAFileIsNeverShortened(t *testing.T) {
	old, next := issue(t, "old", nil), issue(t, "next", nil)
	lines := strings.SplitAfter(next.text, "\n")
	for name, c := range map[string]struct{ text, want string }{
		"cut short":           {old.text + next.text[:len(next.text)-60], ": the block that begins here has no end"},
		"cut at the front":    {next.text[40:] + old.text, "the block that ends here has no beginning"},
		"a line is missing":   {old.text + lines[0] + strings.Join(lines[2:], ""), ": the certificate that begins here is damaged"},
		"a wrong character":   {old.text + strings.Replace(next.text, "M", "?", 1), ": the certificate that begins here is damaged: not base64"},
		"an end is missing":   {strings.Replace(next.text, "-----END CERTIFICATE-----\n", "", 1) + old.text, "ca.pem:1: the block that begins here has no end"},
		"another end":         {old.text + strings.Replace(next.text, "END CERTIFICATE", "END PRIVATE KEY", 1), "ends with END PRIVATE KEY"},
		"PKCS #7":             {old.text + encoded("PKCS7", next.Cert.Raw), "openssl pkcs7 -print_certs"},
		"PKCS #12":            {"0\x82\x0a\x0e\x02\x01\x03\x30", "ca.pem: a binary file, expected PEM: convert it with openssl pkcs12"},
		"a key instead":       {old.key, "no certificate found: expected -----BEGIN CERTIFICATE-----, got a key"},
		"nothing":             {"\n", "no certificate found"},
		"a part in UTF-16":    {old.text + "#\x00 \x00", "UTF-16"},
		"a line twice, a mix": {old.text + lines[0] + lines[1] + strings.Join(lines[1:], ""), "is damaged"},
	} {
		pool, err := pemfile.Pool("ca.pem", files{"ca.pem": c.text}.read)
		if pool != nil || err == nil || !strings.Contains(err.Error(), c.want) || !strings.HasPrefix(err.Error(), "ca.pem:") {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestAPairWhateverTheOrder(t *testing.T) {
	root := issue(t, "root", nil)
	between := issue(t, "between", root)
	leaf := issue(t, "shop.test", between)
	stranger := issue(t, "stranger", nil)
	ec, err := x509.MarshalECPrivateKey(leaf.Key)
	if err != nil {
		t.Fatal(err)
	}
	parameters := "-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n"
	for name, f := range map[string]files{
		"in order":            {"cert": leaf.text + between.text + root.text, "key": leaf.key},
		"reversed":            {"cert": root.text + between.text + leaf.text, "key": leaf.key},
		"mixed":               {"cert": between.text + leaf.text + root.text, "key": "\ufeff  " + strings.ReplaceAll(leaf.key, "\n", "\r\n  ")},
		"key of OpenSSL 1":    {"cert": leaf.text + between.text + root.text, "key": parameters + encoded("EC PRIVATE KEY", ec)},
		"all in both files":   {"cert": leaf.key + root.text + leaf.text + between.text, "key": leaf.key + root.text + leaf.text},
		"key as one sentence": {"cert": leaf.text + between.text + root.text, "key": `"` + strings.ReplaceAll(leaf.key, "\n", `\n`) + `"`},
	} {
		pair, err := pemfile.Pair("cert", "key", f.read)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for i, want := range []*authority{leaf, between, root} {
			if !bytes.Equal(pair.Certificate[i], want.Cert.Raw) {
				t.Errorf("%s: certificate %d is not the one of %s", name, i, want.Cert.Subject)
			}
		}
	}
	for name, c := range map[string]struct {
		files
		want string
	}{
		"key of another":     {files{"cert": leaf.text, "key": stranger.key}, "key: the key does not match the certificate in cert, which is for shop.test"},
		"encrypted":          {files{"cert": leaf.text, "key": encoded("ENCRYPTED PRIVATE KEY", []byte{1})}, "key:1: the key is encrypted"},
		"encrypted as once":  {files{"cert": leaf.text, "key": strings.Replace(leaf.key, "-----\n", "-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\n", 1)}, "key:1: the key is encrypted"},
		"a certificate":      {files{"cert": leaf.text, "key": leaf.text}, "key: no private key found: expected -----BEGIN PRIVATE KEY-----, got a certificate"},
		"files exchanged":    {files{"cert": leaf.key, "key": leaf.text}, "cert: no certificate found"},
		"key of OpenSSH":     {files{"cert": leaf.text, "key": encoded("OPENSSH PRIVATE KEY", []byte{1})}, "ssh-keygen"},
		"key cut short":      {files{"cert": leaf.text, "key": leaf.key[:80]}, "key:1: the block that begins here has no end"},
		"a damaged key":      {files{"cert": leaf.text, "key": encoded("PRIVATE KEY", []byte{1})}, "certificate cert with key key: "},
		"a damaged issuer":   {files{"cert": leaf.text + strings.Replace(root.text, "M", "?", 1), "key": leaf.key}, "is damaged"},
		"one that is absent": {files{"cert": leaf.text}, "does not exist"},
	} {
		if _, err := pemfile.Pair("cert", "key", c.read); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func FuzzCertificates(f *testing.F) {
	ca := issue(f, "ca", nil)
	f.Add([]byte(ca.text))
	f.Add([]byte(strings.ReplaceAll(ca.text, "\n", `\n`) + ca.key))
	f.Add([]byte("-----BEGIN CERTIFICATE-----\n" + base64.StdEncoding.EncodeToString(ca.Cert.Raw) + "-----END CERTIFICATE-----"))
	f.Fuzz(func(t *testing.T, data []byte) {
		read := func(string) ([]byte, error) { return data, nil }
		all, err := pemfile.Certificates("f", read)
		if (err == nil) == (len(all) == 0) {
			t.Errorf("%d certificates and %v", len(all), err)
		}
		_, _ = pemfile.Pair("f", "f", read) // must return for any input
	})
}
