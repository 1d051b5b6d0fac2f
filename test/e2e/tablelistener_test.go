package e2e

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
)

func TestNodesOpenAndCloseTheListenersOfTheTable(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	slow := startEndpoint(t, time.Second)
	a := w.start("a", "--region", "eu")
	b := w.start("b", "--region", "us", "--join", a.listen.Gossip)
	allSee(t, a, b)
	shop, wiki := ownAddress(endpointPort), ownAddress(endpointPort)
	apply := func(listeners string) (string, error) {
		t.Helper()
		return w.try("meshgw", "routes", "apply", w.save("routes.yaml", fmt.Appendf(nil, `listeners: %s
upstreams: [{name: slow, endpoints: [{url: "http://%s"}]}]
routes:
  - {name: shop, listeners: [shop], match: [{path: /}], respond: {status: 200, body: shop}}
  - {name: slow, listeners: [shop], match: [{path: /slow}], upstream: slow}
`, listeners, slow.addr)), "--prune", "--wait", "all", "--admin", a.listen.Admin)
	}
	both := fmt.Sprintf(`[{name: shop, address: "%s", region: eu, hosts: ["*.example.com"]}, {name: wiki, address: "%s", region: us}]`, shop, wiki)
	if out, err := apply(both); err != nil || strings.Contains(out, "no node has a listener") {
		t.Fatalf("%v %s", err, out)
	}
	insecure := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	ask := func(url, host string) (int, error) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			return 0, err
		}
		req.Host = host
		resp, err := insecure.Do(req)
		if err != nil {
			return 0, err
		}
		return resp.StatusCode, resp.Body.Close()
	}
	answers := func(url, host string, want int) {
		t.Helper()
		eventually(t, fmt.Sprintf("%s of %s gets %d", url, host, want), func() error {
			if got, err := ask(url, host); err != nil || got != want {
				return fmt.Errorf("%d, %w", got, err)
			}
			return nil
		})
	}
	answers("http://"+shop+"/", "www.example.com", 200)
	answers("http://"+shop+"/", "www.example.org", 404)
	answers("http://"+wiki+"/", "www.example.com", 404) // open, but the routes are for the other one
	client, err := api.New(b.listen.Admin, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	mesh, err := client.Mesh(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mesh.Members {
		if want := map[string]string{"a": "shop", "b": "wiki"}[m.Node.Name]; !slices.Equal(m.Listeners, []string{"http", want}) {
			t.Errorf("GET /v1/mesh: %s listens for %v, want http and %s", m.Node.Name, m.Listeners, want)
		}
	}

	// What a node can't open is refused.
	if out, err := apply(fmt.Sprintf(`[{name: shop, address: "%s", region: eu}, {name: more, address: "%s", region: eu}]`, shop, slow.addr)); exitCode(err) != 1 || !strings.Contains(out, "address already in use") {
		t.Errorf("a port in use: %v %s", err, out)
	}

	// A request in progress ends before its listener does.
	var status int
	var failure error
	done := make(chan struct{})
	go func() {
		defer close(done)
		status, failure = ask("http://"+shop+"/slow", "www.example.com")
	}()
	eventually(t, "the request is in progress", func() error {
		s, err := a.status()
		if err == nil && s.Load.Inflight == 0 {
			err = errors.New("none")
		}
		return err
	})
	w.certificate("shop.crt", "shop.key")
	w.run("meshgw", "secret", "put", "shop-cert", w.dir+"/shop.crt", "--admin", b.listen.Admin)
	w.run("meshgw", "secret", "put", "shop-key", w.dir+"/shop.key", "--admin", b.listen.Admin)
	if out, err := apply(fmt.Sprintf(`[{name: shop, address: "%s", region: eu, tls: {certificates: [{cert: "secret:shop-cert", key: "secret:shop-key"}]}}]`, shop)); err != nil {
		t.Fatalf("%v %s", err, out)
	}
	answers("https://"+shop+"/", "www.example.org", 200)
	keeps := tls.Config{InsecureSkipVerify: true}
	open, err := tls.Dial("tcp", shop, &keeps)
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()

	// A listener gets other certificates, and asks for those of clients, without being closed.
	w.certificate("wiki.crt", "wiki.key")
	secure := func(more string) {
		t.Helper()
		if out, err := apply(fmt.Sprintf(`[{name: shop, address: "%s", region: eu, tls: {certificates: [{cert: %q, key: %q}], client_ca: %q%s}}]`,
			shop, w.dir+"/wiki.crt", w.dir+"/wiki.key", w.dir+"/wiki.crt", more)); err != nil {
			t.Fatalf("%v %s", err, out)
		}
	}
	secure("")
	answers("https://"+shop+"/", "www.example.org", 200)
	secure(", client_cert_required: true")
	eventually(t, "a client without a certificate is refused", func() error {
		if status, err := ask("https://"+shop+"/", "www.example.org"); err == nil {
			return fmt.Errorf("it got %d", status)
		}
		return nil
	})
	if _, err := fmt.Fprint(open, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if response, err := http.ReadResponse(bufio.NewReader(open), nil); err != nil {
		t.Errorf("the connection that was open: %v", err)
	} else {
		response.Body.Close()
	}
	<-done
	if status != 200 || failure != nil {
		t.Errorf("the request that was in progress got %d, %v", status, failure)
	}
	if out, err := apply("[]"); err != nil {
		t.Fatalf("%v %s", err, out)
	}
	eventually(t, "the ports are closed", func() error {
		for _, address := range []string{shop, wiki} {
			if _, err := ask("http://"+address+"/", "www.example.com"); !errors.Is(err, syscall.ECONNREFUSED) {
				return fmt.Errorf("%s: %w", address, err)
			}
		}
		return nil
	})
}

func TestListenersComeAndGoUnderLoadAtOthers(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	listeners, rate := 10, 100
	if full() {
		listeners, rate = 50, 1000
	}
	const routes = "routes: [{name: all, respond: {status: 200}}]\n"
	apply := func(listeners string) {
		t.Helper()
		w.run("meshgw", "routes", "apply", w.save("routes.yaml", []byte(listeners+routes)), "--prune", "--admin", a.listen.Admin)
	}
	apply("")
	load := startLoad(t, http.MethodPost, "/", rate, a)
	address := ""
	for i := range listeners {
		address = ownAddress(endpointPort)
		apply(fmt.Sprintf("listeners: [{name: l%d, address: %q}]\n", i, address))
		if resp, err := client.Get("http://" + address); err != nil || resp.StatusCode != http.StatusOK || resp.Body.Close() != nil {
			t.Fatalf("listener %d: %v, %v", i, resp, err)
		}
	}
	if results := load.stop(); len(results) == 0 || count(results, failed) > 0 {
		t.Errorf("%d of %d requests failed", count(results, failed), len(results))
	}
	a.kill()
	a = w.start("a")
	eventually(t, "the listener is there again", func() error {
		resp, err := client.Get("http://" + address)
		if err == nil {
			err = resp.Body.Close()
		}
		return err
	})
}
