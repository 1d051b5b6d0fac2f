//go:build kubernetes

package lab

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
)

// door is a proxy in front of the API server, for the controllers alone: they have the rights of their service
// account, and may get errors that nobody else gets.
type door struct {
	kubeconfig string
	address    string
	server     *http.Server
	proxy      *httputil.ReverseProxy
}

func openDoor(l *lab) (*door, error) {
	target, err := url.Parse(l.apiURL())
	if err != nil {
		return nil, err
	}
	d := &door{kubeconfig: l.path("kubeconfig-of-controllers"), address: "127.0.0.1:6444", proxy: &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Header.Set("Authorization", "Bearer "+controllerToken) // which clients send over TLS only
		},
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, // it is the lab's own
		FlushInterval: -1,                                                                      // watches
	}}
	if err := os.WriteFile(d.kubeconfig, fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: lab,
  clusters: [{name: lab, cluster: {server: "http://%s"}}], contexts: [{name: lab, context: {cluster: lab}}]}
`, d.address), 0o600); err != nil {
		return nil, err
	}
	return d, d.serve(d.proxy)
}

// serve has handler answer from now on. Connections end.
func (d *door) serve(handler http.Handler) error {
	if d.server != nil {
		if err := d.server.Close(); err != nil {
			return err
		}
	}
	ln, err := net.Listen("tcp", d.address)
	if err != nil {
		return err
	}
	d.server = &http.Server{Handler: handler}
	go d.server.Serve(ln)
	return nil
}

// refuse answers all requests with a status, as an API server does.
func refuse(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "1")
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": %d}`, status)
	}
}
