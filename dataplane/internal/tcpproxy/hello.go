package tcpproxy

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/meshgw/meshgw/dataplane/internal/budget"
)

const (
	handshakeRecord = 22       // the first byte of every TLS connection
	maxHello        = 72 << 10 // the longest ClientHello that crypto/tls accepts, with room for its record headers
	helloCopies     = 3        // as recorded, as records, and as a message
)

var errHelloRead = errors.New("the ClientHello has been read")

// ReadServerName reads a TLS ClientHello from c, however many packets and records it spans, and writes nothing. It returns
// the server name in lower case, and all bytes that it has read. The name is empty if the client has sent none or does not
// speak TLS. The error is that of c. memory pays for the bytes while they arrive, and may be nil.
func ReadServerName(c net.Conn, memory *budget.Budget) (name string, read []byte, err error) {
	r := &recorder{Conn: c, memory: memory}
	_ = tls.Server(r, &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		name = strings.ToLower(hello.ServerName)
		return nil, errHelloRead
	}}).Handshake()
	memory.Add(-helloCopies * int64(len(r.read)))
	return name, r.read, r.err
}

// recorder keeps what is read from a connection, and discards what is written to it.
type recorder struct {
	net.Conn
	memory *budget.Budget
	read   []byte
	err    error
}

func (r *recorder) Read(p []byte) (int, error) {
	if len(r.read) >= maxHello || len(r.read) > 0 && r.read[0] != handshakeRecord { // another protocol may now wait for an answer
		return 0, io.EOF
	}
	n, err := r.Conn.Read(p)
	r.read, r.err = append(r.read, p[:n]...), err
	r.memory.Add(helloCopies * int64(n))
	return n, err
}

func (*recorder) Write(p []byte) (int, error) { return len(p), nil }
