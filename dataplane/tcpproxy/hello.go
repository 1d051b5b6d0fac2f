package tcpproxy

import (
	"encoding/binary"
	"io"
	"slices"
	"strings"

	"golang.org/x/crypto/cryptobyte"

	"github.com/meshgw/meshgw/dataplane/budget"
)

// Numbers from RFC 8446 and RFC 6066.
const (
	recordHeaderSize    = 5
	handshakeRecord     = 22 // the first byte of every TLS connection
	majorVersion        = 3  // its second byte
	clientHello         = 1
	versionAndRandom    = 2 + 32
	serverNameExtension = 0
	hostName            = 0
)

const (
	maxHello    = 72 << 10 // the longest ClientHello that crypto/tls accepts, with room for its record headers
	usualHello  = 2 << 10  // enough for a ClientHello with a post-quantum key
	helloCopies = 2        // a ClientHello is held as records, and as a message
)

// ReadServerName reads a TLS ClientHello from c, however many packets and records it spans. It returns the server name
// in lower case and without a trailing dot, and all bytes that it has read. The name is empty if the client has sent
// none or does not speak TLS. The error is that of c. memory pays for the bytes while they arrive, and may be nil.
//
// It does not use crypto/tls, which rejects some messages that an endpoint may accept, such as those with a trailing dot.
func ReadServerName(c io.Reader, memory *budget.Budget) (name string, read []byte, err error) {
	r := recorder{src: c, memory: memory}
	name = strings.TrimSuffix(strings.ToLower(serverNameIn(r.readHello())), ".")
	memory.Add(-helloCopies * int64(len(r.read)))
	return name, r.read, r.err
}

// recorder keeps what is read from a connection.
type recorder struct {
	src    io.Reader
	memory *budget.Budget
	read   []byte
	err    error
}

// readHello returns the body of the ClientHello, or nil if the connection does not begin with a ClientHello.
func (r *recorder) readHello() cryptobyte.String {
	var message []byte
	for start := 0; r.beginsHandshakeRecord(start); {
		payload := start + recordHeaderSize
		end := payload + int(binary.BigEndian.Uint16(r.read[payload-2:]))
		if !r.fill(end) {
			break
		}
		message = append(message, r.read[payload:end]...)
		start = end
		var kind uint8
		var body cryptobyte.String
		s := cryptobyte.String(message)
		if s.ReadUint8(&kind) && (kind != clientHello || s.ReadUint24LengthPrefixed(&body)) {
			return body
		}
	}
	return nil
}

// beginsHandshakeRecord reads the header of the record at an offset. It stops at the first byte that does not fit,
// because the client of another protocol may now be waiting for a response.
func (r *recorder) beginsHandshakeRecord(at int) bool {
	return r.fill(at+1) && r.read[at] == handshakeRecord &&
		r.fill(at+2) && r.read[at+1] == majorVersion &&
		r.fill(at+recordHeaderSize)
}

// fill reads until at least size bytes have been recorded, and reports whether it has succeeded.
func (r *recorder) fill(size int) bool {
	for len(r.read) < size && size <= maxHello && r.err == nil {
		r.read = slices.Grow(r.read, max(1, usualHello-len(r.read)))
		n, err := r.src.Read(r.read[len(r.read):cap(r.read)])
		r.read = r.read[:len(r.read)+n]
		r.err = err
		r.memory.Add(helloCopies * int64(n))
	}
	return len(r.read) >= size
}

// serverNameIn returns the host name in the body of a ClientHello, or "" if there is none.
func serverNameIn(hello cryptobyte.String) string {
	var session, ciphers, compression, extensions cryptobyte.String
	if !hello.Skip(versionAndRandom) ||
		!hello.ReadUint8LengthPrefixed(&session) ||
		!hello.ReadUint16LengthPrefixed(&ciphers) ||
		!hello.ReadUint8LengthPrefixed(&compression) ||
		!hello.ReadUint16LengthPrefixed(&extensions) {
		return ""
	}
	var extension uint16
	var kind uint8
	var data, names, name cryptobyte.String
	for extensions.ReadUint16(&extension) && extensions.ReadUint16LengthPrefixed(&data) {
		if extension != serverNameExtension || !data.ReadUint16LengthPrefixed(&names) {
			continue
		}
		if names.ReadUint8(&kind) && kind == hostName && names.ReadUint16LengthPrefixed(&name) {
			return string(name)
		}
	}
	return ""
}
