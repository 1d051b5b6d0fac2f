package e2e

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// says runs meshgw against p, and checks the exit code and that the output has each of the texts.
func (w *world) says(p *process, code int, command []string, texts ...string) {
	w.t.Helper()
	out, err := w.try("meshgw", append(command, "--admin", p.listen.Admin)...)
	if exitCode(err) != code {
		w.t.Fatalf("%v: got %v, want exit code %d\n%s", command, err, code, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			w.t.Errorf("%v does not say %q:\n%s", command, text, out)
		}
	}
}

// applying returns the command that applies a route file with this content.
func (w *world) applying(content string, flags ...string) []string {
	return append([]string{"routes", "apply", w.save("routes.yaml", []byte(content))}, flags...)
}

func TestAListenerMovesWithoutLosingItsClients(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, busy := w.start("a"), startEndpoint(t, 0).addr
	one, two := ownAddress(endpointPort), ownAddress(endpointPort)
	table := func(first, firstAddress, secondAddress string) string {
		return fmt.Sprintf(`listeners: [{name: %s, address: %q}, {name: wiki, address: %q}]
routes:
  - {name: shop, listeners: [shop, store], respond: {status: 200, body: shop}}
  - {name: wiki, listeners: [wiki], respond: {status: 200, body: wiki}}
`, first, firstAddress, secondAddress)
	}
	serves := func(address, want string) {
		t.Helper()
		fresh := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		resp, err := fresh.Get("http://" + address)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); string(body) != want {
			t.Fatalf("%s serves %q, want %q", address, body, want)
		}
	}
	w.says(a, 0, w.applying(table("shop", one, two)))
	w.says(a, 1, w.applying(table("shop", busy, two)), "address already in use")
	w.says(a, 1, w.applying(table("shop", two, two)), "already uses the address")

	w.says(a, 0, w.applying(table("shop", busy, one), "--force"))
	serves(one, "shop")
	serves(two, "wiki")
	w.says(a, 1, []string{"doctor"}, "address already in use", "still open at "+one)

	// The service at busy has the same port as the listener that widens. If forced, the node closes its port, fails to
	// open the wider address, and opens its port again.
	w.says(a, 0, w.applying(table("shop", one, two)))
	widened := table("shop", fmt.Sprint(":", endpointPort), ownAddress(endpointPort+1))
	w.says(a, 1, w.applying(widened), "another socket listens at")
	w.says(a, 0, w.applying(widened, "--force"))
	serves(one, "shop")
	w.says(a, 1, []string{"doctor"}, "address already in use", "still open at "+one)
	w.says(a, 0, w.applying(table("shop", one, two)))

	w.says(a, 0, w.applying(table("shop", two, one))) // a swap
	serves(two, "shop")
	serves(one, "wiki")
	w.says(a, 0, w.applying(table("store", two, one), "--prune"), "listener shop is deleted, but is still listed by route shop")
	serves(two, "shop")
	if s, err := a.status(); err != nil || len(s.Routes.Pending) > 0 {
		t.Errorf("got %v, and the problems %v", err, s.Routes.Pending)
	}
}

func TestTheLastValidPairServesDuringARenewal(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, shop := w.start("a"), ownAddress(endpointPort)
	service := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	service.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	service.StartTLS()
	t.Cleanup(service.Close)
	for _, name := range []string{"old", "new", "other"} {
		w.certificate(name+".crt", name+".key")
	}
	put := func(secret, file string) []string { return []string{"secret", "put", secret, w.dir + "/" + file} }
	presents := func(name string) {
		t.Helper()
		want, err := tls.LoadX509KeyPair(w.dir+"/"+name+".crt", w.dir+"/"+name+".key")
		if err != nil {
			t.Fatal(err)
		}
		conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 10 * time.Second}, "tcp", shop, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if !bytes.Equal(conn.ConnectionState().PeerCertificates[0].Raw, want.Certificate[0]) {
			t.Errorf("the listener does not present the %s certificate", name)
		}
		if got, err := a.get("/"); err != nil || got.status != http.StatusOK {
			t.Errorf("the upstream that needs a client certificate: got %d, %v", got.status, err)
		}
	}
	w.says(a, 0, put("cert", "old.crt"))
	w.says(a, 0, put("key", "old.key"))
	w.says(a, 0, put("ca", "old.crt"))
	w.says(a, 0, w.applying(fmt.Sprintf(`listeners: [{name: shop, address: %q, tls: {certificates: [{cert: "secret:cert", key: "secret:key"}], client_ca: "secret:ca"}}]
upstreams: [{name: service, endpoints: [%q], tls: {cert: "secret:cert", key: "secret:key", insecure_skip_verify: true}}]
routes: [{name: all, upstream: service}]
`, shop, service.URL)))

	w.says(a, 1, []string{"secret", "remove", "key"}, "in use by listener shop and 1 more", "--force")
	w.says(a, 1, put("ca", "old.key"), "listener shop could not use it")
	w.says(a, 0, put("cert", "new.crt"), "warning: listener shop", "does not match")
	w.says(a, 0, put("key", "other.key"), "warning: listener shop")
	presents("old")
	a.kill()
	a = w.start("a")
	presents("old")
	w.says(a, 1, []string{"doctor"}, "The last valid certificate and key stay in use")
	w.says(a, 0, put("key", "new.key"))
	presents("new")

	w.says(a, 0, w.applying("listeners: []\nupstreams: []\nroutes: []", "--prune"))
	w.says(a, 0, []string{"secret", "remove", "ca"})
	w.says(a, 0, []string{"routes", "undo", "2"}, "listener shop: the mesh has no secret ca")
}

//test:http2
func TestWhatARegionOrAControllerLeftIsReportedAndCanBeRemoved(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	eu := w.start("eu", "--region", "eu-west")
	us := w.start("us", "--region", "us-east", "--join", eu.listen.Gossip)
	allSee(t, eu, us)
	w.says(eu, 0, w.applying(`upstreams: [{name: cart, endpoints: [{url: "http://127.0.0.1:1", region: eu-wets}]}]`, "--source", "nomad"),
		`no node is in region "eu-wets"`, `eu-west, us-east, did you mean "eu-west"?`)
	w.says(us, 0, []string{"endpoint-set", "put", "cart.shop", "127.0.0.1:1"})
	eventually(t, "the set reaches the other region", func() error {
		if out := w.run("meshgw", "endpoint-set", "list", "--admin", eu.listen.Admin); !strings.Contains(out, "cart.shop") {
			return fmt.Errorf("got %s", out)
		}
		return nil
	})
	us.terminate()
	us.end()
	eventually(t, "the doctor reports the set", func() error {
		if out, _ := w.try("meshgw", "doctor", "--admin", eu.listen.Admin); !strings.Contains(out, "meshgw endpoint-set remove cart.shop --region us-east") {
			return fmt.Errorf("got %s", out)
		}
		return nil
	})
	w.says(eu, 1, []string{"doctor"}, `upstream cart: no node is in region "eu-wets"`, "source nomad owns 1 object, and last wrote")
	w.says(eu, 0, []string{"status"}, "nomad owns 1 object, last wrote at")

	w.says(eu, 1, []string{"endpoint-set", "remove", "cart.shop"}, "but in us-east")
	w.says(eu, 0, []string{"endpoint-set", "remove", "cart.shop", "--region", "us-east"})
	w.says(eu, 0, w.applying("routes: []", "--source", "nomad"))
	if s, err := eu.status(); err != nil || len(s.Sources) > 0 {
		t.Errorf("got %v, and the sources %v", err, s.Sources)
	}
}
