package e2e

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

func TestListenersAndTheRedirectUseACMECertificates(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.startAuthority(1, time.Hour)
	node := w.start("a", append(a.flags(0), "--https-redirect")...)
	addresses := map[string]string{ // by the only host that each listener has a route for
		"matrix.example": fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t)),
		"mqtt.example":   fmt.Sprintf("127.0.0.1:%d", rig.FreePort(t)),
	}
	routes := fmt.Sprintf(`
listeners:
  - {name: federation, address: %q, tls: {auto: true}}
  - {name: mqtts, address: %q, protocol: tcp, tls: {auto: true}}
upstreams:
  - {name: broker, protocol: tcp, endpoints: [%q]}
routes:
  - {name: federation, hosts: [matrix.example], listeners: [federation], respond: {status: 200}}
  - {name: broker, hosts: [mqtt.example], listeners: [mqtts], tls: auto, upstream: broker}
  - {name: plain, hosts: [plain.example], tls: "off", respond: {status: 200}}
`, addresses["matrix.example"], addresses["mqtt.example"], strings.Replace(upstream(t, "broker").URL, "http", "tcp", 1))
	w.run("meshgw", "routes", "apply", "--admin", "http://"+node.listen.Admin, w.save("routes.yaml", []byte(routes)))

	for host, address := range addresses {
		eventually(t, "the listener serves "+host, func() error {
			dialer := &tls.Dialer{Config: &tls.Config{ServerName: host, RootCAs: a.roots}}
			c, err := dialer.DialContext(t.Context(), "tcp", address)
			if err != nil {
				return err
			}
			return c.Close()
		})
	}
	for host, want := range map[string]string{"matrix.example": "https://matrix.example/", "plain.example": ""} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+node.listen.HTTP+"/", nil)
		if err != nil {
			t.Fatal(err)
		}
		request.Host = host
		response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()
		if got := response.Header.Get("Location"); got != want {
			t.Errorf("%s was redirected to %q, want %q", host, got, want)
		}
	}
}
