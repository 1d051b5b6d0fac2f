//go:build root

package e2e

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

func TestChromiumUsesHTTP3UnlessUDPIsBlocked(t *testing.T) {
	w := newWorld(t)
	identity := pki.ForHosts(t, "gw.example.com")
	cert, key := w.save("cert.pem", identity.CertPEM()), w.save("key.pem", identity.KeyPEM())
	port, blockedPort := rig.FreePort(t), rig.FreePort(t)
	origin := fmt.Sprintf("https://gw.example.com:%d", port)
	issuer := startProvider(t, origin)
	wiki := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s user=%s via=%s", r.URL.Path, r.Header.Get("x-user"), r.Header.Get("via"))
	}))
	t.Cleanup(wiki.Close)
	firewall, err := net.ListenPacket("udp", "127.0.0.1:0") // it drops the packets for the second listener
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { firewall.Close() })

	admin := w.start("a", "--https", fmt.Sprintf("127.0.0.1:%d", port), "--http3", "--tls-cert", cert, "--tls-key", key).listen.Admin
	routes := fmt.Sprintf(loginRoutes, issuer, wiki.URL, origin) + fmt.Sprintf(
		"listeners: [{name: blocked, address: '127.0.0.1:%d', tls: {auto: true}, http3: {port: %d}}]", blockedPort, firewall.LocalAddr().(*net.UDPAddr).Port)
	w.run("meshgw", "secret", "put", "wiki-client", w.save("secret", []byte(clientSecret+"\n")), "--issuer", issuer, "--admin", admin)
	w.run("meshgw", "routes", "apply", w.save("routes.yaml", []byte(routes)), "--admin", admin)

	// Chromium accepts a private CA over QUIC only for a host on this list. The port differs, so it still needs Alt-Svc.
	hash := sha256.Sum256(identity.Cert.RawSubjectPublicKeyInfo)
	browser := startBrowser(t, chromedp.Flag("origin-to-force-quic-on", "gw.example.com:1"),
		chromedp.Flag("ignore-certificate-errors-spki-list", base64.StdEncoding.EncodeToString(hash[:])))
	page := openTab(browser, t, origin+"/bye", 800, 600)
	load := func(address string) string {
		page.run(chromedp.Navigate(address))
		text, _ := chromedp.Run(page.ctx, chromedp.Evaluate[string]("document.body.innerText"))
		return text
	}
	poll.Until(t, "the browser uses HTTP/3", func() bool { return load(origin+"/bye") == "/bye user= via=3 meshgw-a" })
	load(origin + "/private")
	is[string](page, "document.querySelector('#user').value = 'ann'")
	page.press("#login")
	page.reaches("/private user=ann@example.com via=3 meshgw-a")

	tried := make(chan struct{})
	go func() {
		firewall.ReadFrom(make([]byte, 1))
		close(tried)
	}()
	poll.Until(t, "the browser tries the blocked port", func() (hasTried bool) {
		select {
		case <-tried:
			hasTried = true
		default:
		}
		if got := load(fmt.Sprintf("https://gw.example.com:%d/bye", blockedPort)); got != "/bye user= via=2 meshgw-a" {
			t.Fatalf("got %q, want the page over HTTP/2", got)
		}
		return hasTried
	})
}

// gtlsclient is the client of ngtcp2, which shares no code with quic-go.
func TestGtlsclientTransfersFilesDespitePacketLoss(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	content := make([]byte, 100<<20)
	rand.Read(content)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			w.Write(content)
			return
		}
		hash := sha256.New()
		io.Copy(hash, r.Body)
		w.Write(hash.Sum(nil))
	}))
	t.Cleanup(service.Close)
	identity := pki.ForHosts(t, "127.0.0.1")
	routes := w.save("routes.yaml", fmt.Appendf(nil, "upstreams: [{name: files, endpoints: [%q]}]\nroutes: [{name: files, upstream: files, max_body: 1GiB}]", service.URL))
	addr := w.start("a", "--routes", routes, "--shed-cpu", "0", "--https", "127.0.0.1:0", "--http3",
		"--tls-cert", w.save("cert.pem", identity.CertPEM()), "--tls-key", w.save("key.pem", identity.KeyPEM())).listen.HTTPS
	host, port, _ := net.SplitHostPort(addr)
	dir := t.TempDir()
	fetch := func(name string, args ...string) []byte {
		t.Helper()
		args = append(args, "--quiet", "--tx-loss=0.02", "--rx-loss=0.02", "--exit-on-all-streams-close", "--download="+dir, host, port, "https://"+addr+"/"+name)
		if out, err := exec.CommandContext(t.Context(), "gtlsclient", args...).CombinedOutput(); err != nil {
			t.Fatalf("gtlsclient: %v\n%s", err, out)
		}
		saved, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return saved
	}
	if got := fetch("download"); !bytes.Equal(got, content) {
		t.Errorf("the download has changed, and has %d of %d bytes", len(got), len(content))
	}
	want := sha256.Sum256(content)
	if got := fetch("upload", "--http-method=POST", "--data="+w.save("content", content)); !bytes.Equal(got, want[:]) {
		t.Errorf("the service has answered %q to the upload, want the checksum %q", got, want)
	}
}
