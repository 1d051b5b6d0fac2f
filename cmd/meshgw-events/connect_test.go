package main

import (
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/meshgw/meshgw/test/pki"
)

// writeFile returns the path of a new file.
func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// certificate returns files with a certificate for 127.0.0.1, which is its own CA, and its key.
func certificate(t *testing.T) (cert, key string) {
	t.Helper()
	id := pki.ForHosts(t, "127.0.0.1")
	return writeFile(t, string(id.CertPEM())), writeFile(t, string(id.KeyPEM()))
}

func serverTLS(t *testing.T, cert, key string) *tls.Config {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}}
}

func TestBrokersByTLSWithALogin(t *testing.T) {
	t.Parallel()
	cert, key := certificate(t)
	right, wrong := writeFile(t, "shop:se:cret\n"), writeFile(t, "shop:other\n")
	for mechanism, url := range map[string]string{
		"NATS":          startNATS(t, server.Options{TLSConfig: serverTLS(t, cert, key), Username: "shop", Password: "se:cret"}).url(),
		"PLAIN":         startKafka(t, kfake.TLS(serverTLS(t, cert, key)), kfake.EnableSASL(), kfake.Superuser("PLAIN", "shop", "se:cret")).url(),
		"SCRAM-SHA-256": startKafka(t, kfake.TLS(serverTLS(t, cert, key)), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "shop", "se:cret")).url(),
		"SCRAM-SHA-512": startKafka(t, kfake.TLS(serverTLS(t, cert, key)), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-512", "shop", "se:cret")).url(),
	} {
		t.Run(mechanism, func(t *testing.T) {
			t.Parallel()
			start(t, "--broker", url, "--broker-ca", cert, "--broker-sasl", mechanism, "--broker-login", right).post("/publish/orders", "x").want(t, 202, "")
			start(t, "--broker", url, "--broker-ca", cert, "--broker-sasl", mechanism, "--broker-login", wrong).post("/publish/orders", "x").want(t, 503, "")
		})
	}
}

func TestClientsMayHaveCertificates(t *testing.T) {
	t.Parallel()
	cert, key := certificate(t)
	p := start(t, "--broker", startNATS(t, server.Options{}).url(), "--tls-cert", cert, "--tls-key", key, "--tls-client-ca", cert)
	p.url = "https" + p.url[len("http"):]
	post := func(config *tls.Config) int {
		t.Helper()
		config.InsecureSkipVerify = true
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}}
		defer client.CloseIdleConnections()
		resp, err := client.Post(p.url+"/publish/orders", "", nil)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		return resp.StatusCode
	}
	if got := post(&tls.Config{}); got != 401 {
		t.Errorf("without a certificate: %d", got)
	}
	if got := post(serverTLS(t, cert, key)); got != 202 {
		t.Errorf("with a certificate: %d", got)
	}
}

func TestTopicsOfKafkaMustExist(t *testing.T) {
	t.Parallel()
	p := start(t, "--broker", startKafka(t).url())
	p.post("/publish/others", "x").want(t, 404, "no such topic")
	p.post("/publish/orders", "x").want(t, 202, "")
}
