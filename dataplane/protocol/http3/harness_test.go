package http3_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/test/h3client"
	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/proxytest"
)

const toService = `
upstreams: [{name: shop, endpoints: ["${SERVICE}"]}]
routes: [{name: shop, upstream: shop}]`

// gateway is a data plane whose listener https speaks HTTP/1.1, HTTP/2 and HTTP/3.
type gateway struct {
	*proxytest.Gateway
	t        *testing.T
	udp      *dataplane.HTTP3Listener
	tcp      net.Addr
	trusting *tls.Config // for clients
}

func start(t *testing.T, cfg proxytest.Config) *gateway {
	t.Helper()
	if cfg.Routes == "" {
		cfg.Routes = toService
	}
	identity := pki.ForHosts(t, "127.0.0.1", "shop.test", "vault.test")
	secure := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{identity.Pair()}, NextProtos: []string{"h2", "http/1.1"}}
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(t, err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	g := &gateway{
		Gateway: proxytest.Start(t, cfg), t: t, tcp: ln.Addr(), udp: &dataplane.HTTP3Listener{Name: "https", Socket: socket, TLS: secure},
		trusting: &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: identity.Pool()},
	}
	g.Server.AddListener(&dataplane.Listener{Name: "https", Listener: ln, TLS: secure})
	g.Server.AddHTTP3(g.udp, 0)
	return g
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// patient returns a context that ends before a test would hang.
func patient(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Patience)
	t.Cleanup(cancel)
	return ctx
}

func (g *gateway) client() http.RoundTripper { return h3client.New(g.t, g.trusting, "127.0.0.1") }

func (g *gateway) request(method, path string, body io.Reader) *http.Request {
	g.t.Helper()
	r, err := http.NewRequestWithContext(patient(g.t), method, "https://"+g.udp.Socket.LocalAddr().String()+path, body)
	check(g.t, err)
	return r
}

// reply is what a test can check in a response, apart from its body.
type reply struct {
	Proto   string
	Header  http.Header
	Trailer http.Header
}

// send returns the response to r with its whole body.
func send(client http.RoundTripper, r *http.Request) (reply, string, error) {
	response, err := client.RoundTrip(r)
	if err != nil {
		return reply{}, "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return reply{Proto: response.Proto, Header: response.Header, Trailer: response.Trailer}, string(body), err
}

// dial opens a QUIC connection on which the test writes the frames of HTTP/3 itself.
func (g *gateway) dial(from, serverName string) (*quic.Conn, error) {
	config := g.trusting.Clone()
	config.NextProtos = []string{"h3"}
	config.ServerName = serverName
	conn, err := socketAt(g.t, from).Dial(patient(g.t), g.udp.Socket.LocalAddr(), config, nil)
	if err == nil {
		g.t.Cleanup(func() { conn.CloseWithError(0x100, "") }) // or the gateway would wait for the client when it stops
	}
	return conn, err
}

func (g *gateway) connect() *quic.Conn {
	g.t.Helper()
	conn, err := g.dial("127.0.0.1", "shop.test")
	check(g.t, err)
	return conn
}

func socketAt(t *testing.T, ip string) *quic.Transport {
	t.Helper()
	socket, err := net.ListenPacket("udp", ip+":0")
	check(t, err)
	transport := &quic.Transport{Conn: socket}
	t.Cleanup(func() {
		transport.Close()
		socket.Close()
	})
	return transport
}

func frame(kind uint64, payload string) string {
	return string(quicvarint.Append(quicvarint.Append(nil, kind), uint64(len(payload)))) + payload
}

func data(payload string) string { return frame(0, payload) }

// fields returns a HEADERS frame with pairs of names and values.
func fields(pairs ...string) string {
	var block bytes.Buffer
	encoder := qpack.NewEncoder(&block)
	for i := 0; i < len(pairs); i += 2 {
		encoder.WriteField(qpack.HeaderField{Name: pairs[i], Value: pairs[i+1]})
	}
	return frame(1, block.String())
}

func head(method, host string, more ...string) string {
	return fields(append([]string{":method", method, ":scheme", "https", ":authority", host, ":path", "/"}, more...)...)
}

// begin sends the frames of a request, and does not end it.
func begin(t *testing.T, conn *quic.Conn, frames string) *quic.Stream {
	t.Helper()
	stream, err := conn.OpenStreamSync(patient(t))
	check(t, err)
	deadline, _ := patient(t).Deadline()
	stream.SetDeadline(deadline)
	io.WriteString(stream, frames) // an error shows in the response
	return stream
}

// ask sends a whole request, and returns its outcome.
func ask(t *testing.T, conn *quic.Conn, frames string) string {
	t.Helper()
	stream := begin(t, conn, frames)
	stream.Close()
	return outcome(stream)
}

// outcome returns the status of the response, or how the stream has failed.
func outcome(stream *quic.Stream) string {
	all, err := io.ReadAll(stream)
	if err != nil {
		return describe(err)
	}
	length, size, err := quicvarint.Parse(all[1:])
	if err != nil {
		return err.Error()
	}
	status, err := qpack.NewDecoder().Decode(all[1+size:][:length])()
	if err != nil {
		return err.Error()
	}
	return status.Value
}

func describe(err error) string {
	if reset, ok := errors.AsType[*quic.StreamError](err); ok {
		return fmt.Sprintf("reset %#x", uint64(reset.ErrorCode))
	}
	if closed, ok := errors.AsType[*quic.ApplicationError](err); ok {
		return fmt.Sprintf("closed %#x", uint64(closed.ErrorCode))
	}
	return err.Error()
}

// echo responds with the request's body, once it has all of it.
func echo(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	w.Header().Set("Got-Via", r.Header.Get("Via"))
	w.Header().Set("Got-Client", r.Header.Get("X-Forwarded-For"))
	w.Header().Set("Got-Trailer", r.Trailer.Get("Checksum"))
	w.Write(body)
}
