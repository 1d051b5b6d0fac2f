package tracing

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"
)

// tunnel opens connections to a collector that takes gRPC without TLS, through a proxy if the
// environment has one. net/http would send such calls to the proxy itself, which does not speak gRPC.
// As with gRPC's own libraries, HTTPS_PROXY counts for all of gRPC, and NO_PROXY.
type tunnel struct {
	proxy func(*url.URL) (*url.URL, error)
}

const proxyTimeout = 10 * time.Second // for the proxy to reach the collector

// dial implements http.Transport.DialContext.
func (t tunnel) dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, proxyTimeout)
	defer cancel()
	proxy, err := t.proxy(&url.URL{Scheme: "https", Host: address})
	if err != nil || proxy == nil {
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	var conn net.Conn
	switch proxy.Scheme {
	case "http":
		conn, err = new(net.Dialer).DialContext(ctx, network, withPort(proxy, "80"))
	case "https":
		conn, err = new(tls.Dialer).DialContext(ctx, network, withPort(proxy, "443"))
	default:
		err = fmt.Errorf("gRPC without TLS can't use a proxy of the kind %s", proxy.Scheme)
	}
	if err != nil {
		return nil, err
	}
	through, err := connect(ctx, conn, proxy, address)
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("proxy %s: %w", proxy.Host, err)
	}
	return through, nil
}

func withPort(u *url.URL, port string) string {
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
}

// connect asks a proxy for a connection to address, which takes the place of conn.
func connect(ctx context.Context, conn net.Conn, proxy *url.URL, address string) (net.Conn, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	request := &http.Request{
		Method: http.MethodConnect,
		URL:    &url.URL{Opaque: address},
		Host:   address,
		Header: http.Header{},
	}
	if user := proxy.User; user != nil {
		password, _ := user.Password()
		credentials := base64.StdEncoding.EncodeToString([]byte(user.Username() + ":" + password))
		request.Header.Set("Proxy-Authorization", "Basic "+credentials)
	}
	if err := request.Write(conn); err != nil {
		return nil, err
	}
	// A proxy may send what the collector says right after its own answer.
	buffered := bufio.NewReader(conn)
	response, err := http.ReadResponse(buffered, request) //nolint:bodyclose // there is none
	switch {
	case err != nil:
		return nil, err
	case response.StatusCode != http.StatusOK:
		return nil, errors.New(response.Status)
	case !stop():
		return nil, ctx.Err()
	}
	return tunneled{conn, buffered}, nil
}

// tunneled is a connection of which some bytes have been read already.
type tunneled struct {
	net.Conn

	buffered *bufio.Reader
}

// Read implements net.Conn.
func (t tunneled) Read(p []byte) (int, error) { return t.buffered.Read(p) }
