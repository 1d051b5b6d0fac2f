package keystore

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/meshgw/meshgw/node/settings"
	"github.com/meshgw/meshgw/test/pki"
)

// meshFiles writes the CA of a mesh and a certificate for each node.
func meshFiles(t *testing.T, nodes ...string) map[string]settings.MeshTLS {
	t.Helper()
	dir, files := t.TempDir(), map[string]settings.MeshTLS{}
	save := func(name, kind string, der []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	ca := pki.NewCA(t, "mesh")
	caFile := save("ca.pem", "CERTIFICATE", ca.Cert.Raw)
	for _, name := range nodes {
		usage := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
		id := ca.Sign(&x509.Certificate{DNSNames: []string{name}, NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: usage})
		text, err := x509.MarshalECPrivateKey(id.Key)
		if err != nil {
			t.Fatal(err)
		}
		files[name] = settings.MeshTLS{CA: caFile, Cert: save(name+".pem", "CERTIFICATE", id.Cert.Raw), Key: save(name+".key", "EC PRIVATE KEY", text)}
	}
	return files
}

func TestStreamsOfGossipAskForTheNodeThatIsMeant(t *testing.T) {
	files := meshFiles(t, "a", "b")
	strangers := meshFiles(t, "b")
	load := func(name string, files settings.MeshTLS) *MeshTLS {
		m, err := LoadMeshTLS(name, files, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	a, b, stranger := load("a", files["a"]), load("b", files["b"]), load("b", strangers["b"])
	for _, c := range []struct {
		what   string
		client *tls.Config
		server *tls.Config
		good   bool
	}{
		{"by name", a.StreamClient("b"), b.StreamServer(), true},
		{"any node", a.StreamClient(""), b.StreamServer(), true},
		{"another name", a.StreamClient("c"), b.StreamServer(), false},
		{"a stranger by name", a.StreamClient("b"), stranger.StreamServer(), false},
		{"a stranger for any", a.StreamClient(""), stranger.StreamServer(), false},
		{"a stranger that calls", stranger.StreamClient(""), b.StreamServer(), false},
		{"the link for a stream", a.StreamClient("b"), b.LinkServer(), false},
	} {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		served := make(chan error, 1)
		go func() {
			far, err := ln.Accept()
			if err == nil {
				err = tls.Server(far, c.server).HandshakeContext(t.Context())
				far.Close()
			}
			served <- err
		}()
		near, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		err = tls.Client(near, c.client).HandshakeContext(t.Context())
		near.Close()
		ln.Close()
		if there := <-served; (err == nil && there == nil) != c.good {
			t.Errorf("%s: %v, %v", c.what, err, there)
		}
	}
	if none := load("a", settings.MeshTLS{}); none.Enabled() || none.LinkServer() != nil || none.LinkClient("b") != nil {
		t.Error("without certificates there are settings for them")
	}
}
