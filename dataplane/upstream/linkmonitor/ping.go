package linkmonitor

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"time"
)

// The parts of HTTP/2 (RFC 9113) that a connection without streams needs.
const (
	preface       = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	headerSize    = 9
	frameSettings = 4
	framePing     = 6
	frameGoAway   = 7
	flagAck       = 1
	pingData      = "meshgw.."

	// maxFrame bounds the frames that a gateway sends on such a connection.
	maxFrame = 512
)

// A pinger is the client of an HTTP/2 connection that carries only PINGs.
type pinger struct {
	conn net.Conn
	in   *bufio.Reader
	out  []byte // frames that have not been sent yet
}

func newPinger(c net.Conn) *pinger {
	p := &pinger{conn: c, in: bufio.NewReaderSize(c, maxFrame), out: []byte(preface)}
	p.queue(frameSettings, 0, nil)
	return p
}

// ping sends a PING and waits for its acknowledgement.
func (p *pinger) ping(deadline time.Time) error {
	p.queue(framePing, 0, []byte(pingData))
	return p.exchange(deadline)
}

// idle answers the gateway's frames until the given time. It returns early with an error if the connection ends.
func (p *pinger) idle(until time.Time) error {
	if err := p.exchange(until); !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return nil
}

func (p *pinger) queue(kind, flags byte, payload []byte) {
	size := len(payload)
	p.out = append(p.out, byte(size>>16), byte(size>>8), byte(size))
	p.out = append(p.out, kind, flags)
	p.out = append(p.out, 0, 0, 0, 0) // the stream id
	p.out = append(p.out, payload...)
}

// exchange sends and receives frames until a PING is acknowledged.
func (p *pinger) exchange(deadline time.Time) error {
	if err := p.conn.SetReadDeadline(deadline); err != nil {
		return err
	}
	for {
		if err := p.flush(); err != nil {
			return err
		}
		kind, flags, payload, err := p.readFrame()
		switch {
		case err != nil:
			return err
		case kind == frameGoAway:
			return io.EOF
		case kind == framePing && flags&flagAck != 0:
			return nil
		case kind == framePing:
			p.queue(framePing, flagAck, payload)
		case kind == frameSettings && flags&flagAck == 0:
			p.queue(frameSettings, flagAck, nil)
		}
	}
}

func (p *pinger) flush() error {
	if len(p.out) == 0 {
		return nil
	}
	if err := p.conn.SetWriteDeadline(time.Now().Add(pingTimeout)); err != nil {
		return err
	}
	_, err := p.conn.Write(p.out)
	p.out = p.out[:0]
	return err
}

// readFrame consumes nothing unless a whole frame has arrived, so it can be called again after a timeout.
func (p *pinger) readFrame() (kind, flags byte, payload []byte, err error) {
	header, err := p.in.Peek(headerSize)
	if err != nil {
		return 0, 0, nil, err
	}
	size := int(header[0])<<16 | int(header[1])<<8 | int(header[2])
	frame, err := p.in.Peek(headerSize + size)
	if err != nil {
		return 0, 0, nil, err
	}
	frame = bytes.Clone(frame)
	_, err = p.in.Discard(len(frame))
	return frame[3], frame[4], frame[headerSize:], err
}
