package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/pki"
)

func TestARevokedClientIsRefusedOnOpenResumedAndNewConnections(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	w.certificate("server.crt", "server.key")
	ca := pki.NewCA(t, "clients")
	ann, bob := ca.Issue("ann", 10), ca.Issue("bob, jr.\n", 11)
	revoke := func(who ...*pki.Identity) {
		t.Helper()
		w.run("meshgw", "secret", "put", "crl", w.save("ca.crl", ca.Revoke(time.Now().Add(time.Hour), who...)), "--admin", a.listen.Admin)
	}
	revoke()
	address := ownAddress(endpointPort)
	w.run("meshgw", "routes", "apply", w.save("routes.yaml", fmt.Appendf(nil, `
listeners:
  - name: partners
    address: %[1]q
    tls:
      certificates: [{cert: "%[2]s/server.crt", key: "%[2]s/server.key"}]
      client_ca: %[3]q
      host_client_cas: {pay.test: %[3]q}
      host_client_crls: {pay.test: "secret:crl"}
routes:
  - name: all
    auth: [{mtls: {}}]
    respond: {status: 200}
    response_headers: {set: {x-client: "${client.cert.verify} ${client.cert.serial} ${client.cert.subject} by ${client.cert.issuer}"}}
`, address, w.dir, w.save("ca.crt", ca.CertPEM()))), "--admin", a.listen.Admin)

	clientOf := func(who *pki.Identity, serverName string) *http.Client {
		transport := &http.Transport{TLSClientConfig: &tls.Config{
			ServerName: serverName, InsecureSkipVerify: true, Certificates: []tls.Certificate{who.Pair()}, ClientSessionCache: tls.NewLRUClientSessionCache(1),
		}}
		t.Cleanup(transport.CloseIdleConnections)
		return &http.Client{Transport: transport, Timeout: 10 * time.Second}
	}
	expect := func(what string, client *http.Client, host, want string) {
		t.Helper()
		eventually(t, what, func() error {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+address, nil)
			if err != nil {
				return err
			}
			req.Host = host
			got := "refused"
			if resp, err := client.Do(req); err == nil {
				_, _ = io.Copy(io.Discard, resp.Body)
				_ = resp.Body.Close()
				got = resp.Header.Get("x-client")
				if resp.StatusCode != http.StatusOK {
					got = resp.Status
				}
			}
			if got != want {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return nil
		})
	}
	open, resuming := clientOf(ann, "pay.test"), clientOf(ann, "pay.test")
	for _, client := range []*http.Client{open, resuming} {
		expect("a valid client is served", client, "pay.test", "SUCCESS 0A CN=ann by CN=clients")
	}
	resuming.CloseIdleConnections()
	revoke(ann)
	expect("the open connection ends", open, "pay.test", "refused")
	expect("the session ends", resuming, "pay.test", "refused")
	expect("a new connection is refused", clientOf(ann, "pay.test"), "pay.test", "refused")
	expect("another client is served", clientOf(bob, "pay.test"), "pay.test", `SUCCESS 0B CN=bob\, jr.\0A by CN=clients`)
	expect("a host without the list is served", clientOf(ann, "shop.test"), "shop.test", "SUCCESS 0A CN=ann by CN=clients")
	expect("its connection does not count for the other host", clientOf(ann, "shop.test"), "pay.test", "421 Misdirected Request")
}

func TestACertificateThatIsBoundToAHostIsShownOnlyForThatHost(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	files := func(name string) string {
		id := pki.NewCA(t, name)
		return fmt.Sprintf("{cert: %q, key: %q}", w.save(name+".crt", id.CertPEM()), w.save(name+".key", id.KeyPEM()))
	}
	address := ownAddress(endpointPort)
	for others, certificates := range map[string]string{"refused": "", "default": "certificates: [" + files("default") + "], "} {
		w.run("meshgw", "routes", "apply", w.save("routes.yaml", fmt.Appendf(nil,
			`listeners: [{name: shared, address: %q, tls: {%shost_certificates: {"*.shop.test": [%s], pay.shop.test: [%s]}}}]`,
			address, certificates, files("wildcard"), files("exact"))), "--admin", a.listen.Admin)
		for host, want := range map[string]string{"PAY.shop.test": "exact", "www.shop.test": "wildcard", "shop.test": others, "": others} {
			eventually(t, "the certificate of "+host, func() error {
				got := "refused"
				if conn, err := tls.Dial("tcp", address, &tls.Config{ServerName: host, InsecureSkipVerify: true}); err == nil {
					got = conn.ConnectionState().PeerCertificates[0].Subject.CommonName
					_ = conn.Close()
				}
				if got != want {
					return fmt.Errorf("got %s, want %s", got, want)
				}
				return nil
			})
		}
	}
}
