package proxy_test

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/pki"
)

// chatty is a server that responds to each request with its path, or the one that a gateway names. To
// the first one it responds once more after the client has the first response.
type chatty struct {
	received chan struct{} // the client has the first response
	repeated chan struct{} // the server has sent the second one
}

func (s *chatty) serve(c net.Conn) {
	defer c.Close()
	for r := bufio.NewReader(c); ; {
		head, err := readHead(r)
		if err != nil {
			return
		}
		path := strings.Fields(head)[1]
		if _, after, isAuth := strings.Cut(strings.ToLower(head), "x-forwarded-uri: "); isAuth {
			path = strings.Fields(after)[0]
		}
		response := fmt.Sprintf("HTTP/1.1 200 OK\r\nX-Auth-User: %s\r\nContent-Length: %d\r\n\r\n%s", path, len(path), path)
		if _, err := c.Write([]byte(response)); err != nil {
			return
		}
		if path == "/1" {
			<-s.received
			_, _ = c.Write([]byte(response))
			s.repeated <- struct{}{}
		}
	}
}

func TestAResponseThatNobodyAskedForReachesNobody(t *testing.T) {
	t.Parallel()
	certificate := pki.SelfSigned(t, &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(time.Hour)}).Pair()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, method := range []string{"GET", "POST"} {
		for _, scheme := range []string{"http", "https"} {
			s := &chatty{make(chan struct{}, 1), make(chan struct{}, 1)}
			spec := toUpstream(accepting(t, func(c net.Conn) {
				if scheme == "https" {
					c = tls.Server(c, &tls.Config{Certificates: []tls.Certificate{certificate}})
				}
				s.serve(c)
			}))
			if scheme == "https" {
				spec.Upstreams[0].Endpoints[0].URL = strings.Replace(spec.Upstreams[0].Endpoints[0].URL, "http:", "https:", 1)
				spec.Upstreams[0].TLS = &routetable.UpstreamTLS{CA: ca}
			}
			c := startGateway(t, dataplane.Config{}, spec).dial(t)
			for _, path := range []string{"/1", "/2", "/3"} {
				_, body, err := c.send(method + " " + path + " HTTP/1.1\r\nHost: a.test\r\nContent-Length: 0\r\n\r\n").answer(method)
				if err != nil || body != path {
					t.Fatalf("%s %s over %s: got %q, %v", method, path, scheme, body, err)
				}
				if path == "/1" {
					s.received <- struct{}{}
					<-s.repeated
				}
			}
		}
	}
}

func TestAnAuthServiceThatRepeatsItselfNamesNobodyElse(t *testing.T) {
	t.Parallel()
	s := &chatty{make(chan struct{}, 1), make(chan struct{}, 1)}
	up := startRecorder(t, nil)
	g := startGateway(t, dataplane.Config{}, behind(up.addr, forward(accepting(t, s.serve))))
	c := g.dial(t)
	for i, path := range []string{"/1", "/2"} {
		if a, body, err := c.send("GET " + path + " HTTP/1.1\r\nHost: a.test\r\n\r\n").answer("GET"); err != nil || a.StatusCode != 200 {
			t.Fatalf("%s: %d %s, %v", path, a.StatusCode, body, err)
		}
		if path == "/1" {
			s.received <- struct{}{}
			<-s.repeated
		}
		if got := up.seen()[i]; !strings.Contains(strings.ToLower(got), "x-auth-user: "+path+"\r\n") {
			t.Errorf("%s: the endpoint was told of another user:\n%s", path, got)
		}
	}
}
