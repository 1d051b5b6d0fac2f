package dataplane

import (
	"crypto/tls"
	"encoding/binary"
	"net"
	"sync"
	"time"
)

// webSocket is the client's side of a tunnel that speaks WebSocket (RFC 6455). What the endpoint sends
// passes as it is, until leave is called: then the client is told that the node goes away, and gets no
// more. Its reply goes to the endpoint, which closes the tunnel as for any client that ends it.
type webSocket struct {
	net.Conn
	spawn func(func())

	mu     sync.Mutex // guards the rest
	frames frameEnds
	toldAt time.Time // when the Close frame was sent to the client; zero before that
}

const (
	goingAway    = "\x88\x02\x03\xe9" // a Close frame with the status 1001
	goodbyeReply = 5 * time.Second    // how long the client has to reply to that frame
)

// Write implements net.Conn.
func (w *webSocket) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.toldAt.IsZero() {
		return len(p), nil // nothing may follow a Close frame
	}
	w.frames.skip(p)
	return w.Conn.Write(p)
}

// NetConn returns the client's connection, so that the relay finds its socket.
func (w *webSocket) NetConn() net.Conn { return w.Conn }

// CloseWrite ends the sending side of TLS, if the client uses it. The relay half-closes the socket itself.
func (w *webSocket) CloseWrite() error {
	if secure, ok := w.Conn.(*tls.Conn); ok {
		return secure.CloseWrite()
	}
	return nil
}

// leave tells the client that the node goes away, unless a frame is being sent. It has to be called again
// until it reports that the tunnel can be closed.
func (w *webSocket) leave(now time.Time) bool {
	if !w.mu.TryLock() {
		return false
	}
	defer w.mu.Unlock()
	if w.toldAt.IsZero() && w.frames.between() {
		w.toldAt = now
		w.spawn(func() { _, _ = w.Conn.Write([]byte(goingAway)) }) // an error ends the tunnel
	}
	return !w.toldAt.IsZero() && now.Sub(w.toldAt) >= goodbyeReply
}

// frameEnds finds the ends of frames in a stream.
type frameEnds struct {
	head    [14]byte
	headLen int    // bytes of head; 0 = the last frame has ended
	left    uint64 // bytes of the payload
}

func (f *frameEnds) between() bool { return f.headLen == 0 }

// skip goes on by p.
func (f *frameEnds) skip(p []byte) {
	for len(p) > 0 {
		if f.left == 0 {
			f.head[f.headLen] = p[0]
			f.headLen++
			p = p[1:]
			if !f.parseHead() {
				continue
			}
		}
		n := min(f.left, uint64(len(p)))
		f.left -= n
		p = p[n:]
		if f.left == 0 {
			f.headLen = 0
		}
	}
}

// parseHead sets the length of the payload, once the head is complete.
func (f *frameEnds) parseHead() bool {
	if f.headLen < 2 {
		return false
	}
	size := 2
	switch short := f.head[1] & 0x7f; short {
	case 126:
		size += 2
		f.left = uint64(binary.BigEndian.Uint16(f.head[2:]))
	case 127:
		size += 8
		f.left = binary.BigEndian.Uint64(f.head[2:])
	default:
		f.left = uint64(short)
	}
	if f.head[1]&0x80 != 0 { // a mask
		size += 4
	}
	if f.headLen < size {
		f.left = 0
		return false
	}
	return true
}
