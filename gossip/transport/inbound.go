package transport

import (
	"errors"
	"net"
	"sync"
)

// Limits for all incoming streams together. A peer is authenticated only when its first
// message is complete, so these limits also apply to attackers. They are higher than any
// mesh needs.
const (
	maxStreams      = 256            // streams that are open at once
	maxStreamsPerIP = maxStreams / 2 // streams from one IP address, so that it cannot keep others out
	// maxUnauthenticated bounds the bytes that memberlist has read from all open streams. The state of 1,000 members
	// has at most 1 MB.
	maxUnauthenticated = 4 << 20
)

var errBusy = errors.New("too many bytes of unfinished messages")

// inboundStreams counts the open incoming streams.
type inboundStreams struct {
	onReject func(what, reason string)

	mu    sync.Mutex // guards the rest, and bytes and closed of each stream
	open  int
	perIP map[string]int
	bytes int // read by memberlist, of all open streams
}

// admit registers a new stream. It returns nil if there are too many.
func (s *inboundStreams) admit(c net.Conn) *inboundStream {
	ip, _, _ := net.SplitHostPort(c.RemoteAddr().String()) // empty if it has none
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open >= maxStreams || s.perIP[ip] >= maxStreamsPerIP {
		s.onReject("stream", "too_many")
		return nil
	}
	if s.perIP == nil {
		s.perIP = map[string]int{}
	}
	s.open++
	s.perIP[ip]++
	return &inboundStream{Conn: c, all: s, ip: ip}
}

// addBytes counts n more bytes of c, and reports whether that is too much.
func (s *inboundStreams) addBytes(c *inboundStream, n int) (tooMuch bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.closed {
		return true
	}
	c.bytes += n
	s.bytes += n
	return s.bytes > maxUnauthenticated
}

func (s *inboundStreams) remove(c *inboundStream) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
	s.bytes -= c.bytes
	c.closed = true
	s.perIP[c.ip]--
	if s.perIP[c.ip] == 0 {
		delete(s.perIP, c.ip)
	}
}

// inboundStream is one incoming stream. It counts as open until it is closed.
type inboundStream struct {
	net.Conn
	all    *inboundStreams
	ip     string
	bytes  int
	closed bool
	once   sync.Once
}

// Close implements net.Conn.
func (c *inboundStream) Close() error {
	err := c.Conn.Close()
	c.once.Do(func() { c.all.remove(c) })
	return err
}

// memberlistStream is an incoming stream that memberlist reads. It returns the first byte
// again, which was read to find out the type of the stream, and limits how much memberlist
// reads.
type memberlistStream struct {
	*inboundStream
	prefix []byte
}

// Read implements net.Conn.
func (c *memberlistStream) Read(b []byte) (int, error) {
	if len(c.prefix) > 0 {
		n := copy(b, c.prefix)
		c.prefix = c.prefix[n:]
		return n, nil
	}
	n, err := c.inboundStream.Read(b)
	if c.all.addBytes(c.inboundStream, n) {
		c.all.onReject("stream", "too_big")
		return 0, errBusy
	}
	return n, err
}
