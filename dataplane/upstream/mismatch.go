package upstream

import (
	"bytes"
	"crypto/tls"
	"errors"
	"slices"
	"strings"
)

// ProtocolMismatch is an error for an endpoint that seems to use another protocol than
// its upstream is configured for. The text says what to change in the route table.
type ProtocolMismatch string

const (
	needsTLS       ProtocolMismatch = "it seems to speak TLS: its url should begin with https://"
	needsPlaintext ProtocolMismatch = "it seems not to speak TLS: its url should begin with http://"
	needsHTTP1     ProtocolMismatch = "it seems not to speak HTTP/2: its upstream should have protocol: http1"
	needsHTTP2     ProtocolMismatch = "it seems to speak HTTP/2: its upstream should have protocol: h2c, or h2 with https://"
	noHTTP2OverTLS ProtocolMismatch = "it does not offer HTTP/2 over TLS: its upstream should have protocol: http1"
	noHTTP1OverTLS ProtocolMismatch = "it does not offer HTTP/1.1 over TLS: its upstream should have protocol: h2"
	needsHTTP      ProtocolMismatch = "it seems not to speak HTTP: its url should have the port of a web server"
)

// Error implements error.
func (m ProtocolMismatch) Error() string { return string(m) }

// detectMismatch recognizes another protocol by the first bytes that an endpoint sends.
// It expects an HTTP/2 frame if http2 is set, and an HTTP/1.1 response otherwise.
func detectMismatch(first []byte, http2 bool) error {
	const record, frame = 7, 9 // sizes of a TLS alert and of an HTTP/2 frame header
	settings := len(first) >= frame &&
		first[3] == 4 && // the frame type
		first[4] == 0 && // the flags
		!bytes.ContainsFunc(first[5:frame], notZero) // the stream id
	isTLSRecord := len(first) >= record &&
		(first[0] == 21 || first[0] == 22) && // an alert or a handshake
		first[1] == 3 && first[2] <= 4 // the version
	switch {
	case isTLSRecord:
		return needsTLS
	case http2 && len(first) >= frame && !settings: // HTTP/1.1; some servers reject version 2.0 that way
		return needsHTTP1
	case !http2 && settings && first[0] == 0:
		return needsHTTP2
	case !http2 && len(first) >= frame && !bytes.HasPrefix(first, []byte("HTTP/")):
		return needsHTTP
	}
	return nil
}

func notZero(r rune) bool { return r != 0 }

// HandshakeMismatch adds the ProtocolMismatch to a TLS error that indicates one.
func HandshakeMismatch(err error, offered []string) error {
	_, clear := errors.AsType[tls.RecordHeaderError](err)
	switch refused := strings.Contains(err.Error(), "no application protocol"); { // crypto/tls has no error type for it
	case clear:
		return errors.Join(needsPlaintext, err)
	case refused && slices.Contains(offered, "h2"):
		return errors.Join(noHTTP2OverTLS, err)
	case refused && slices.Contains(offered, "http/1.1"):
		return errors.Join(noHTTP1OverTLS, err)
	}
	return err
}
