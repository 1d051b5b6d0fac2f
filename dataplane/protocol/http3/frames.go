package http3

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
)

// Code is an error code of HTTP/3 (RFC 9114, section 8.1).
type Code uint64

// The codes with which a handler may reset a stream.
const (
	InternalError   Code = 0x102
	VersionFallback Code = 0x110 // the client should repeat the request over HTTP/1.1
)

const (
	noError              Code = 0x100
	streamCreationError  Code = 0x103
	closedCriticalStream Code = 0x104
	frameUnexpected      Code = 0x105
	frameError           Code = 0x106
	excessiveLoad        Code = 0x107
	idError              Code = 0x108
	settingsError        Code = 0x109
	missingSettings      Code = 0x10a
	requestRejected      Code = 0x10b
	requestCancelled     Code = 0x10c
	requestIncomplete    Code = 0x10d
	messageError         Code = 0x10e
	decompressionFailed  Code = 0x200
	encoderStreamError   Code = 0x201
	decoderStreamError   Code = 0x202
)

// The types of frames (RFC 9114, section 7.2).
const (
	frameData       = 0x0
	frameHeaders    = 0x1
	frameCancelPush = 0x3
	frameSettings   = 0x4
	frameGoAway     = 0x7
	frameMaxPushID  = 0xd
	frameReserved   = 0x21 // it has no meaning, and the receiver ignores it
)

// isExtension reports whether HTTP/3 neither defines nor reserves a frame type. Such frames are ignored.
func isExtension(kind uint64) bool { return kind > 0x9 && kind != frameMaxPushID }

// connError is a violation of the protocol that ends the whole connection.
type connError Code

func (e connError) Error() string { return fmt.Sprintf("HTTP/3 connection error %#x", uint64(e)) }

func appendFrameHeader(b []byte, kind uint64, length int) []byte {
	return quicvarint.Append(quicvarint.Append(b, kind), uint64(length))
}

// appendFrame appends a frame whose payload consists of numbers.
func appendFrame(b []byte, kind uint64, numbers ...uint64) []byte {
	var payload []byte
	for _, n := range numbers {
		payload = quicvarint.Append(payload, n)
	}
	return append(appendFrameHeader(b, kind, len(payload)), payload...)
}

// frameReader reads the frames of a stream. After a timeout, each method can be called again.
type frameReader struct {
	in        *bufio.Reader
	kind      uint64 // the type of the current frame
	remaining uint64 // bytes of its payload that have not been read
	payload   []byte // what readPayload has collected
}

// next reads the header of the next frame. It returns io.EOF if the stream ends between two frames.
func (r *frameReader) next() error {
	kind, kindEnd, err := r.peekNumber(0)
	if err != nil {
		if r.in.Buffered() > 0 {
			return withinFrame(err)
		}
		return err
	}
	length, end, err := r.peekNumber(kindEnd)
	if err != nil {
		return withinFrame(err)
	}
	r.kind = kind
	r.remaining = length
	r.payload = nil
	_, err = r.in.Discard(end)
	return err
}

// peekNumber returns the variable-length integer at an offset of the input, and the offset of its end.
func (r *frameReader) peekNumber(at int) (number uint64, end int, err error) {
	b, err := r.in.Peek(at + 1)
	if err != nil {
		return 0, 0, err
	}
	end = at + 1<<(b[at]>>6)
	if b, err = r.in.Peek(end); err != nil {
		return 0, 0, err
	}
	number, _, err = quicvarint.Parse(b[at:])
	return number, end, err
}

// read reads from the payload of the current frame.
func (r *frameReader) read(p []byte) (int, error) {
	n, err := r.in.Read(p[:min(uint64(len(p)), r.remaining)])
	r.remaining -= uint64(n)
	if n > 0 {
		return n, nil // the next read returns the error again
	}
	return 0, withinFrame(err)
}

// readPayload returns the whole payload of the current frame. The caller has checked its length. The memory grows as
// the bytes arrive.
func (r *frameReader) readPayload() ([]byte, error) {
	err := r.consume(func(piece []byte) { r.payload = append(r.payload, piece...) })
	return r.payload, err
}

// skip discards the rest of the current frame.
func (r *frameReader) skip() error { return r.consume(func([]byte) {}) }

func (r *frameReader) consume(use func(piece []byte)) error {
	for r.remaining > 0 {
		if _, err := r.in.Peek(1); err != nil {
			return withinFrame(err)
		}
		piece, _ := r.in.Peek(int(min(uint64(r.in.Buffered()), r.remaining))) // these bytes are in the buffer
		use(piece)
		r.remaining -= uint64(len(piece))
		_, _ = r.in.Discard(len(piece))
	}
	return nil
}

// withinFrame turns the end of a stream into the error for an incomplete frame.
func withinFrame(err error) error {
	if errors.Is(err, io.EOF) {
		return connError(frameError)
	}
	return err
}

func (c Code) forStream() quic.StreamErrorCode { return quic.StreamErrorCode(c) }
