package proxy_test

import (
	"crypto/tls"
	"net"
	"net/http"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/routetable"
)

func TestConnectionsServeOnlyTheHostsTheyWereOpenedFor(t *testing.T) {
	t.Parallel()
	certificates, err := edgetls.New(edgetls.Options{Files: []edgetls.File{certificateFile(t, "shop.test")}})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := startGateway(t, dataplane.Config{}, &routetable.Spec{
		Listeners: []routetable.Listener{{
			Name: "edge", Address: ":20000", Hosts: []string{"*.test"},
			TLS: &routetable.ListenerTLS{SeparateHosts: []string{"shop.test", "*.wiki.test", "a.wiki.test"}, Certificates: []routetable.CertificateFiles{{Cert: "c", Key: "k"}}},
		}},
		Routes: []routetable.Route{{Name: "all", Respond: &routetable.Respond{Status: 200}}},
	})
	g.AddListener(&dataplane.Listener{Name: "edge", Listener: ln, TLS: certificates.Config()})
	for _, test := range []struct {
		opened, host string
		want         int
	}{
		{"shop.test", "shop.test", 200},
		{"SHOP.test", "shop.test", 200},
		{"shop.test", "other.test", 421},
		{"other.test", "shop.test", 421},
		{"other.test", "another.test", 200},
		{"b.wiki.test", "c.d.wiki.test", 200},
		{"b.wiki.test", "a.wiki.test", 421},
		{"a.wiki.test", "b.wiki.test", 421},
		{"b.wiki.test", "wiki.test", 421},
		{"shop.test", "shop.example", 404}, // which no other connection serves either
		{"", "shop.test", 200},             // the client may be too old to name the host
	} {
		for _, protocol := range bothProtocols() {
			transport := &http.Transport{ForceAttemptHTTP2: protocol == "HTTP/2", TLSClientConfig: &tls.Config{ServerName: test.opened, InsecureSkipVerify: true}}
			if !transport.ForceAttemptHTTP2 {
				transport.TLSNextProto = map[string]func(string, *tls.Conn) http.RoundTripper{}
			}
			if test.opened == "" {
				transport.TLSClientConfig.ServerName = "127.0.0.1" // addresses are not sent
			}
			want := test.want
			if want == 421 && protocol == "HTTP/1.1" { // whose clients keep to one host
				want = 200
			}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+ln.Addr().String(), nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = test.host
			a, _ := httpClient{&http.Client{Transport: transport, Timeout: patience}, t}.do(r)
			if a.StatusCode != want {
				t.Errorf("%s: %s by a connection for %q got %d, want %d", protocol, test.host, test.opened, a.StatusCode, want)
			}
			transport.CloseIdleConnections()
		}
	}
}
