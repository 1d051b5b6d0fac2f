package endpoint

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"

	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// checksApart reports whether the health check connects differently from requests: to another port, or with TLS to an
// endpoint that has none. Its errors then say nothing about the connections for requests. spec may be nil.
func (e *Endpoint) checksApart(spec *routetable.HealthCheck) bool {
	if spec == nil {
		return false
	}
	return e.Configured.CheckPort != 0 || (spec.TLS && !e.Configured.TLS)
}

// checkDialer returns the dialer of a health check; spec may be nil. Another port may belong to another program, so it
// gets no PROXY header, and TLS only if the check asks for it.
func (e *Endpoint) checkDialer(spec *routetable.HealthCheck) upstream.Dialer {
	if !e.checksApart(spec) {
		return e.Pool.Dial
	}
	var secure *tls.Config
	if spec.TLS {
		secure = e.checkTLS.Clone()
		switch {
		case spec.GRPC != nil:
			secure.NextProtos = ALPN(routetable.H2)
		case spec.Path != "":
			secure.NextProtos = ALPN(routetable.HTTP1)
		case e.Configured.CheckPort != 0:
			secure.NextProtos = nil
		}
	}
	if e.Configured.CheckPort == 0 {
		return e.withProxyHeader(e.node.dialer(e.node.Dialer, e.Address, secure))
	}
	other := e.Address
	other.Configured = e.checkAddress()
	return e.node.dialer(e.node.Dialer, other, secure)
}

// checkFailureOf is like failureOf, for an error that concerns only the check. The advice of a protocol mismatch is about
// the endpoint's URL, which does not decide how such a check connects.
func checkFailureOf(err error, spec *routetable.HealthCheck) string {
	_, isMismatch := errors.AsType[upstream.ProtocolMismatch](err)
	_, isPlain := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case isPlain:
		return "the checked port seems not to speak TLS: remove tls from health_check"
	case isMismatch && !spec.TLS:
		return "the checked port seems to speak another protocol: if that is TLS, add tls: true to health_check"
	case isMismatch:
		return "the checked port seems to speak another protocol"
	}
	return failureOf(err)
}

// checkAddress returns the address at which the endpoint is checked. The path of the endpoint's URL belongs to its own port.
func (e *Endpoint) checkAddress() routetable.Address {
	if e.Configured.CheckPort == 0 {
		return e.Configured
	}
	a := e.Configured
	a.BasePath = ""
	return a.At(a.Host, a.CheckPort)
}

// checkPortURL returns the URL of a check's own port. It lacks the check's path, which may contain a secret.
func (e *Endpoint) checkPortURL(spec *routetable.HealthCheck) string {
	scheme := "http://"
	switch {
	case spec.Path == "":
		scheme = "tcp://"
	case spec.TLS:
		scheme = "https://"
	}
	return scheme + e.checkAddress().HostPort
}

// checkConnection is the health check without a path. It opens a connection, and then sends and expects the check's texts.
func (e *Endpoint) checkConnection(ctx context.Context, spec *routetable.HealthCheck) error {
	connect := e.checkDialer(spec)
	switch {
	case spec.Expect != "": // the answer shows whether the endpoint has accepted the handshake
	case e.checksApart(spec):
		connect = withTLSVerdict(connect)
	default:
		connect = e.dialProbe
	}
	c, err := connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if spec.Expect == "" {
		return nil
	}
	return converse(ctx, c, spec)
}

func converse(ctx context.Context, c net.Conn, spec *routetable.HealthCheck) error {
	deadline, _ := ctx.Deadline()
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	if spec.Send != "" {
		if _, err := io.WriteString(c, spec.Send); err != nil {
			return err
		}
	}
	return expect(spec.Expect, piecesOf(c))
}

// maxSearched is how much of an answer is searched for the expected text, in bytes.
const maxSearched = 64 << 10

// UnexpectedAnswer is the reason why a check with expect fails. It quotes neither text, because all nodes and all
// readers of the status see it.
const UnexpectedAnswer = failover.UnexpectedAnswer

var errUnexpected = errors.New(UnexpectedAnswer)

// expect reads pieces of an answer until it has found a text. It does not wait for the end of the answer, because many
// servers keep the connection open.
func expect(text string, next func() ([]byte, error)) error {
	var answer []byte
	for len(answer) < maxSearched {
		piece, err := next()
		unsearched := max(0, len(answer)-len(text))
		answer = append(answer, piece[:min(len(piece), maxSearched-len(answer))]...)
		switch {
		case bytes.Contains(answer[unsearched:], []byte(text)):
			return nil
		case errors.Is(err, io.EOF), errors.Is(err, os.ErrDeadlineExceeded) && len(answer) > 0:
			return errUnexpected
		case err != nil:
			return err
		}
	}
	return errUnexpected
}

func piecesOf(r io.Reader) func() ([]byte, error) {
	buffer := make([]byte, 4<<10)
	return func() ([]byte, error) {
		n, err := r.Read(buffer)
		return buffer[:n], err
	}
}
