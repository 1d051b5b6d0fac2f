package proxy_test

import (
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"math/big"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestACertificateInAFieldCountsOnlyWhereASettingNamesTheField(t *testing.T) {
	up := startRecorder(t, nil)
	ca := newAuthority(t)
	der := func(name string, ends time.Duration) []byte {
		return ca.Sign(&x509.Certificate{SerialNumber: big.NewInt(2), NotAfter: time.Now().Add(ends), DNSNames: []string{name}}).Cert.Raw
	}
	good := der("client.test", time.Hour)
	plain := base64.StdEncoding.EncodeToString(good)
	escaped := url.PathEscape(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: good})))
	spec := behind(up.addr, routetable.Auth{MTLS: &struct{}{}})
	spec.Tenants = []routetable.Tenant{{Name: "known", Identify: &routetable.Identify{MTLSSAN: "client.test"}}}
	spec.Routes[0].RequestHeaders = &routetable.HeaderOps{Set: map[string]string{"x-tenant": "${tenant.name}"}}
	trusted := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	for _, c := range []struct {
		name   string
		cfg    dataplane.Config
		field  string
		status int
	}{
		{"RFC 9440", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "client-cert"}, "Client-Cert: :" + plain + ":", 200},
		{"nginx and AWS", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "client-cert"}, "Client-Cert: " + escaped, 200},
		{"Envoy", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "x-forwarded-client-cert"}, `X-Forwarded-Client-Cert: Hash=00;Cert="` + escaped + `";Subject=""`, 200},
		{"Traefik", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "x-forwarded-tls-client-cert"}, "X-Forwarded-Tls-Client-Cert: " + plain + "," + plain, 200},
		{"no setting", dataplane.Config{TrustedProxies: trusted}, "Client-Cert: :" + plain + ":", 401},
		{"another field", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "x-cert"}, "Client-Cert: :" + plain + ":", 401},
		{"a stranger", dataplane.Config{ForwardedCert: "client-cert"}, "Client-Cert: :" + plain + ":", 401},
		{"two", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "client-cert"}, "Client-Cert: :" + plain + ":\r\nClient-Cert: x", 401},
		{"nonsense", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "client-cert"}, "Client-Cert: %%%", 401},
		{"expired", dataplane.Config{TrustedProxies: trusted, ForwardedCert: "client-cert"}, "Client-Cert: " + base64.StdEncoding.EncodeToString(der("client.test", -time.Hour)), 401},
	} {
		g := startGateway(t, c.cfg, spec)
		a, _ := g.ask(t, c.field+"\r\n")
		if a.StatusCode != c.status {
			t.Errorf("%s: %d, want %d", c.name, a.StatusCode, c.status)
		}
		if heads := up.seen(); c.status == 200 && !strings.Contains(heads[len(heads)-1], "x-tenant: known\r\n") {
			t.Errorf("%s: the tenant is not known by the certificate", c.name)
		}
		g.stop()
	}
}

func TestWhoAClientIsIsSentOnFromTrustedProxiesAlone(t *testing.T) {
	up := startRecorder(t, nil)
	const said = "X-Cert: a\r\nClient-Cert: a\r\nClient-Cert-Chain: a\r\nX-Forwarded-Tls-Client-Cert: a\r\nX-Forwarded-Preferred-Username: a\r\n" +
		"SSL-Client-Verify: a\r\nX-SSL-Client-S-DN: a\r\nX-Amzn-Mtls-Clientcert: a\r\nX-ARR-ClientCert: a\r\n"
	for who, c := range map[string]struct {
		proxies string
		want    int
	}{"a proxy": {"127.0.0.0/8", 9}, "a stranger": {"192.0.2.0/24", 0}} {
		g := startGateway(t, dataplane.Config{ForwardedCert: "x-cert", TrustedProxies: []netip.Prefix{netip.MustParsePrefix(c.proxies)}}, toUpstream(up.addr))
		g.ask(t, said)
		heads := up.seen()
		if got := strings.Count(heads[len(heads)-1], ": a\r\n"); got != c.want {
			t.Errorf("%s: the endpoint got %d of these fields, want %d:\n%s", who, got, c.want, heads[len(heads)-1])
		}
		g.stop()
	}
}
