package proxy_test

import (
	"crypto/tls"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestCertificatesOfEndpointsAreHeldToTheNames(t *testing.T) {
	t.Parallel()
	file := certificateFile(t, "cart.test")
	pair, err := tls.LoadX509KeyPair(file.Cert, file.Key)
	if err != nil {
		t.Fatal(err)
	}
	up := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	up.EnableHTTP2, up.TLS, up.Config.ErrorLog = true, &tls.Config{Certificates: []tls.Certificate{pair}}, log.New(io.Discard, "", 0)
	up.StartTLS()
	defer up.Close()
	for _, protocol := range []string{"http1", "h2"} {
		for _, c := range []struct {
			name string
			tls  routetable.UpstreamTLS
			want int
		}{
			{"the host of the URL", routetable.UpstreamTLS{CA: file.Cert}, 502},
			{"one of the names", routetable.UpstreamTLS{CA: file.Cert, SubjectAltNames: &[]string{"spiffe://test/cart", "cart.test"}}, 200},
			{"none of the names", routetable.UpstreamTLS{CA: file.Cert, ServerName: "cart.test", SubjectAltNames: &[]string{"other.test"}}, 502},
			{"another CA", routetable.UpstreamTLS{SubjectAltNames: &[]string{"cart.test"}}, 502},
			{"any certificate", routetable.UpstreamTLS{InsecureSkipVerify: true}, 200},
		} {
			spec := toUpstream()
			spec.Upstreams[0].Protocol, spec.Upstreams[0].TLS = protocol, &c.tls
			spec.Upstreams[0].Endpoints = []routetable.Endpoint{{URL: up.URL}}
			g := startGateway(t, dataplane.Config{}, spec)
			for range 2 { // the second time with a TLS session of the first
				if a, body := clientOf(t, "HTTP/1.1").ask("GET", "http://"+g.addr, nil); a.StatusCode != c.want {
					t.Errorf("%s, %s: got %d %s", protocol, c.name, a.StatusCode, body)
				}
			}
		}
	}
}
