package e2e

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"testing"
)

func TestAnOpenConnectionEndsWhenItsCAIsNoLongerTrusted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	for _, name := range []string{"server", "old", "new"} { // each certificate is its own CA
		w.certificate(name+".crt", name+".key")
	}
	address := ownAddress(endpointPort)
	setCAs := func(cas string) {
		t.Helper()
		w.run("meshgw", "routes", "apply", w.save("routes.yaml", fmt.Appendf(nil, `
listeners: [{name: partners, address: %[1]q, tls: {certificates: [{cert: "%[2]s/server.crt", key: "%[2]s/server.key"}], %[3]s}}]
routes: [{name: all, auth: [{mtls: {}}], respond: {status: 200}}]`, address, w.dir, cas)), "--admin", a.listen.Admin)
	}
	putCA := func(names ...string) {
		t.Helper()
		var bundle []byte
		for _, name := range names {
			cert, err := os.ReadFile(w.dir + "/" + name + ".crt")
			if err != nil {
				t.Fatal(err)
			}
			bundle = append(bundle, cert...)
		}
		w.run("meshgw", "secret", "put", "ca", w.save("bundle.crt", bundle), "--admin", a.listen.Admin)
	}
	// connect returns a function that sends a request on one connection.
	connect := func(host, client string) (request func() error) {
		t.Helper()
		pair, err := tls.LoadX509KeyPair(w.dir+"/"+client+".crt", w.dir+"/"+client+".key")
		if err != nil {
			t.Fatal(err)
		}
		eventually(t, host+" accepts the client "+client, func() error {
			conn, err := tls.Dial("tcp", address, &tls.Config{ServerName: host, InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}})
			if err != nil {
				return err
			}
			t.Cleanup(func() { _ = conn.Close() })
			in := bufio.NewReader(conn)
			request = func() error {
				_, _ = fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\n\r\n", host) // the read fails, too
				resp, err := http.ReadResponse(in, nil)
				if err != nil {
					return err
				}
				resp.Body.Close()
				if resp.StatusCode != http.StatusOK {
					return fmt.Errorf("status %d", resp.StatusCode)
				}
				return nil
			}
			return request()
		})
		return request
	}
	expect := func(when string, ended, kept func() error) {
		t.Helper()
		eventually(t, when+", the connection ends", func() error {
			if ended() == nil {
				return os.ErrExist
			}
			return nil
		})
		if err := kept(); err != nil {
			t.Fatalf("%s, a client that is still trusted gets %v", when, err)
		}
	}

	putCA("old")
	setCAs(`client_ca: "secret:ca"`)
	shop, pay := connect("shop.test", "old"), connect("pay.test", "old")
	putCA("old", "new")
	renewed := connect("shop.test", "new")
	setCAs(fmt.Sprintf(`client_ca: "secret:ca", host_client_cas: {pay.test: "%s/new.crt"}`, w.dir))
	expect("after the host gets another CA", pay, shop)
	putCA("new")
	expect("after the CA is removed from the secret", shop, renewed)
}
