package e2e

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/rig"
)

// savedSession offers one TLS session to every server, and keeps the first session that it gets.
type savedSession struct{ session *tls.ClientSessionState }

func (s *savedSession) Get(string) (*tls.ClientSessionState, bool) {
	return s.session, s.session != nil
}

func (s *savedSession) Put(_ string, session *tls.ClientSessionState) {
	if s.session == nil {
		s.session = session
	}
}

// handshake makes one request on a new connection, and says how the connection began.
func handshake(address string, config *tls.Config) string {
	c := &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: patience}
	response, err := c.Do(&http.Request{URL: &url.URL{Scheme: "https", Host: address}, Host: config.ServerName})
	if err != nil {
		return "refused"
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return fmt.Sprintf("resumed=%t %s", response.TLS.DidResume, response.Header.Get("x-client"))
}

func TestAClientResumesItsTLSSessionAtAnotherNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.certificate("server.crt", "server.key")
	ca := pki.NewCA(t, "clients")
	ann := ca.Issue("ann", 10)
	a := w.start("a", "--region", "a", "--https", "127.0.0.1:0", "--tls-cert", w.dir+"/server.crt", "--tls-key", w.dir+"/server.key")
	b := w.start("b", "--region", "b", "--https", "127.0.0.1:0", "--tls-cert", w.dir+"/server.crt", "--tls-key", w.dir+"/server.key", "--join", a.listen.Gossip)
	allSee(t, a, b)
	revoke := func(who ...*pki.Identity) {
		w.run("meshgw", "secret", "put", "crl", w.save("ca.crl", ca.Revoke(time.Now().Add(time.Hour), who...)), "--admin", a.listen.Admin)
	}
	revoke()
	// Both nodes are on this machine, so only one node can have the listener's port at a time.
	partners := fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t))
	listenAt := func(region string) {
		w.run("meshgw", "routes", "apply", w.save("routes.yaml", fmt.Appendf(nil, `
listeners:
  - name: partners
    address: %q
    region: %s
    tls:
      certificates: [{cert: "%[3]s/server.crt", key: "%[3]s/server.key"}]
      host_client_cas: {pay.test: %[4]q}
      host_client_crls: {pay.test: "secret:crl"}
routes: [{name: all, respond: {status: 200}, response_headers: {set: {x-client: "%[2]s ${client.cert.verify}"}}}]
`, partners, region, w.dir, w.save("ca.crt", ca.CertPEM()))), "--admin", a.listen.Admin)
	}
	expect := func(what, address string, config *tls.Config, want string) {
		t.Helper()
		eventually(t, what, func() error {
			if got := handshake(address, config); got != want {
				return fmt.Errorf("got %q, want %q", got, want)
			}
			return nil
		})
	}
	clientOf := func(version uint16) *tls.Config {
		return &tls.Config{ServerName: "pay.test", InsecureSkipVerify: true, MaxVersion: version, Certificates: []tls.Certificate{ann.Pair()}, ClientSessionCache: new(savedSession)}
	}
	listenAt("a")
	var certified []*tls.Config
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		client := clientOf(version)
		expect("a resumes its own session", a.listen.HTTPS, client, "resumed=true a NONE")
		expect("b resumes the session of a", b.listen.HTTPS, client, "resumed=true a NONE")
		expect("another listener does not resume it", partners, client, "resumed=false a SUCCESS")
		client = client.Clone()
		client.ServerName = "shop.test"
		expect("another host does not resume it", b.listen.HTTPS, client, "resumed=false a NONE")

		certified = append(certified, clientOf(version))
		expect("a session begins with a certificate", partners, certified[len(certified)-1], "resumed=true a SUCCESS")
	}
	a.terminate()
	a.end()
	a = b
	listenAt("b")
	for _, client := range certified {
		expect("b resumes the session with its certificate", partners, client, "resumed=true b SUCCESS")
	}
	revoke(ann)
	for _, client := range certified {
		expect("b refuses the session of a revoked certificate", partners, client, "refused")
	}
}

func TestTicketKeysStayOnTheirNodeWithoutEncryptedGossip(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.keyring = ""
	w.certificate("server.crt", "server.key")
	a := w.start("a", "--https", "127.0.0.1:0", "--tls-cert", w.dir+"/server.crt", "--tls-key", w.dir+"/server.key")
	client := &tls.Config{ServerName: "localhost", InsecureSkipVerify: true, ClientSessionCache: new(savedSession)}
	handshake(a.listen.HTTPS, client)
	b := w.start("b", "--https", "127.0.0.1:0", "--tls-cert", w.dir+"/server.crt", "--tls-key", w.dir+"/server.key", "--join", a.listen.Gossip) // it fetches all states before it is ready
	if atA, atB := handshake(a.listen.HTTPS, client), handshake(b.listen.HTTPS, client); atA != "resumed=true " || atB != "resumed=false " {
		t.Errorf("got %q at the first node and %q at the other node", atA, atB)
	}
}
