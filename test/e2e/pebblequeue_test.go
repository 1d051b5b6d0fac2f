package e2e

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync"
)

// queueForPebble starts a proxy that sends one request at a time to Pebble, and returns the proxy's URL.
//
// Concurrent requests can deadlock Pebble 2.10.3. A new order locks the database and then each authorization, while a
// request for an authorization takes these locks in the opposite order.
func (w *world) queueForPebble(host string, port int, cert, key string) string {
	w.t.Helper()
	identity, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		w.t.Fatal(err)
	}
	trusted := x509.NewCertPool()
	trusted.AddCert(identity.Leaf)
	// The proxy keeps the Host header, from which Pebble builds its URLs.
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: net.JoinHostPort(host, strconv.Itoa(port))})
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, MaxConnsPerHost: 1}
	forward := func(response http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(request.Body) // a frozen node must not hold the only connection
		if err != nil {
			return
		}
		request.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(response, request)
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		w.t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(forward), ReadHeaderTimeout: patience}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.ServeTLS(listener, cert, key) })
	w.t.Cleanup(func() {
		_ = server.Close()
		serving.Wait()
	})
	return "https://" + listener.Addr().String()
}
