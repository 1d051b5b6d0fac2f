package proxy_test

import (
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/dataplane/socket/edgetls"
	"github.com/meshgw/meshgw/routetable"
)

func TestACertificateHoldsOnlyForTheHostsOfItsCA(t *testing.T) {
	t.Parallel()
	ann, bob, eve := certificateFile(t, "ann"), certificateFile(t, "bob"), certificateFile(t, "eve") // each is its own CA
	secure := &routetable.ListenerTLS{
		Certificates: []routetable.CertificateFiles{{Cert: "c", Key: "k"}},
		ClientCA:     eve.Cert, HostClientCAs: map[string]string{"ann.test": ann.Cert, "*.bob.test": bob.Cert},
	}
	certificates, err := edgetls.New(edgetls.Options{Files: []edgetls.File{certificateFile(t, "edge.test")}, ClientCAs: secure.CAs()})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := startGateway(t, dataplane.Config{}, &routetable.Spec{
		Listeners: []routetable.Listener{{Name: "edge", Address: ":20000", TLS: secure}},
		Routes:    []routetable.Route{{Name: "all", Auth: []routetable.Auth{{MTLS: &struct{}{}}}, Respond: &routetable.Respond{Status: 200}}},
	})
	g.AddListener(&dataplane.Listener{Name: "edge", Listener: ln, TLS: certificates.Config()})
	for _, protocol := range bothProtocols() {
		sessions := &lastSession{}
		for _, test := range []struct {
			client       edgetls.File
			opened, host string
			resumes      bool // the session of the test before
			want         int  // 0 = no connection
		}{
			{ann, "ann.test", "ann.test", false, 200},
			{ann, "ann.test", "ann.test", true, 200},
			{ann, "a.bob.test", "a.bob.test", true, 0},
			{ann, "a.bob.test", "a.bob.test", false, 0},
			{ann, "ann.test", "a.bob.test", false, 421},
			{bob, "a.bob.test", "a.bob.test", false, 200},
			{eve, "other.test", "other.test", false, 200},
			{eve, "ann.test", "ann.test", false, 0},
			{eve, "other.test", "ann.test", false, 421},
			{eve, "127.0.0.1", "ann.test", false, 421}, // addresses are not sent
		} {
			pair, err := tls.LoadX509KeyPair(test.client.Cert, test.client.Key)
			if err != nil {
				t.Fatal(err)
			}
			if !test.resumes {
				sessions = &lastSession{}
			}
			transport := &http.Transport{ForceAttemptHTTP2: protocol == "HTTP/2", TLSClientConfig: &tls.Config{
				ServerName: test.opened, InsecureSkipVerify: true, ClientSessionCache: sessions,
				GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil },
			}}
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+ln.Addr().String(), nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Host = test.host
			got := 0
			resp, err := (&http.Client{Transport: transport, Timeout: patience}).Do(r)
			if err == nil {
				got = resp.StatusCode
				_ = resp.Body.Close()
			}
			if got != test.want {
				t.Errorf("%s: %+v: got %d, %v", protocol, test, got, err)
			}
			transport.CloseIdleConnections()
		}
	}
}

// lastSession offers the last session to every host.
type lastSession struct {
	atomic.Pointer[tls.ClientSessionState]
}

func (l *lastSession) Get(string) (*tls.ClientSessionState, bool) { return l.Load(), l.Load() != nil }
func (l *lastSession) Put(_ string, s *tls.ClientSessionState)    { l.Store(s) }
