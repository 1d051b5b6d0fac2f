package login_test

import (
	"context"
	"crypto/x509"
	"encoding/hex"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/dataplane/feature/login"
	"github.com/meshgw/meshgw/test/proxytest"
)

// A node of version 0.4.0 has made this cookie key and this cookie, at this time and for this route.
const (
	releasedKeys   = "0a370a0c36435a5859375a525047435910e3ad95beab3422209fe9eace70c0971675e0c7cddba518200459276c1d7c34980643d9613aa05fbb"
	releasedCookie = "meshgw-login-5726f2fa7ed1a8cd-0=NkNaWFk3WlJQR0NZcLOZ6ilfwOj2hNrjSITuKbJmSOMVX7pLs85RjuHtYIXsp0HKjq-Zb3sLOVnZnv6tz7EdmwWDWFUxEn3GRJgrzbY_YJOHpP0tDskqBsuoeH4b3sO2MP9GwqW7BxIogPeyVY4VN65zSRyqQR-srRjxw5hzt3p3d0GlWKkfdzAp8zUthzA1VEhu50wT5ZKfnvAKOY5ncg0ln3mIyAOpIVgBd-EiB_D8VDeXzXMrrogvnlPJNxfg5-58qvKjsOvb7yo91jpTZ3Tx4k8hgHVpquiHeV_jBhl_0G07gNgGIdPzKV4TCg_ukX7fbKf1vDuwo_G5jy93EdLXc0YYMUE0fe6HD4CdNJOimri0FdTTlrNxMm4xiYERtYQADGI"
	releasedAt     = 1798379495
	releasedRoutes = `
upstreams: [{name: app, endpoints: ["${SERVICE}"]}]
routes: [{name: wiki, upstream: app, auth: [{login: {issuer: "http://127.0.0.1:34479", client_id: wiki, require: {groups: [staff]}, headers: {x-user: email}}}]}]`
)

func TestALoginOfTheLastReleaseStaysValid(t *testing.T) {
	offline := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }}
	cfg := login.Config{Transport: func(*x509.CertPool) http.RoundTripper { return offline }, Push: func(string) {}}
	g := proxytest.Start(t, proxytest.Config{
		Routes:  releasedRoutes,
		Now:     func() time.Time { return time.Unix(releasedAt, 0) },
		Service: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { w.Write([]byte(r.Header.Get("x-user"))) }),
	}, func(host *feature.Host) feature.Feature { return login.New(host, cfg) })
	keys, _ := hex.DecodeString(releasedKeys)
	if err := g.Feature("login").States[0].State.Merge(keys); err != nil {
		t.Fatal(err)
	}
	if got := g.Get("/", "Cookie: "+releasedCookie); got.Status != http.StatusOK || got.Body != "ann@example.com" {
		t.Errorf("got %d %s, want the user ann@example.com", got.Status, got.Body)
	}
}
