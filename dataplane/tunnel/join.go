// Package tunnel copies bytes both ways between a client and an endpoint, for protocols such as
// WebSocket.
package tunnel

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"
)

const (
	idleTimeout  = time.Hour        // closes a tunnel that is idle in both directions
	writeTimeout = 60 * time.Second // for either side to accept some bytes
	bufferSize   = 16 << 10
)

// Join copies both ways until both sides have closed theirs, one fails or accepts nothing, or both
// are idle for idleTimeout. received was read from the endpoint before. If one side ends, the other
// is half-closed, so that it can finish. shut closes both connections, and may be called more than
// once. spawn runs a goroutine that ends before Join returns. up and down are bytes.
func Join(client, endpoint net.Conn, received []byte, shut func(), spawn func(func())) (up, down int64, err error) {
	quiet := &idleTimer{timeout: idleTimeout, begun: time.Now()}
	var downErr error
	ended := make(chan struct{})
	spawn(func() {
		defer close(ended)
		if down, downErr = quiet.pump(client, endpoint, received); downErr != nil {
			shut()
		}
	})
	if up, err = quiet.pump(endpoint, client, nil); err != nil {
		shut()
	}
	<-ended
	return up, down, errors.Join(err, downErr)
}

// idleTimer ends a tunnel that is idle in both directions.
type idleTimer struct {
	timeout time.Duration
	begun   time.Time
	since   atomic.Int64 // when something was last sent, in ns after begun
}

// endsAt returns when the tunnel will have been idle for too long.
func (s *idleTimer) endsAt() time.Time { return s.begun.Add(time.Duration(s.since.Load()) + s.timeout) }

// pump writes first, and then copies from src to dst. When src ends, it half-closes dst.
func (s *idleTimer) pump(dst, src net.Conn, first []byte) (int64, error) {
	s.since.Store(int64(time.Since(s.begun)))
	total, err := writeWithTimeout(dst, first)
	buf := make([]byte, bufferSize)
	for err == nil {
		var n int
		n, err = s.read(src, buf)
		if n > 0 {
			s.since.Store(int64(time.Since(s.begun)))
			written, writeErr := writeWithTimeout(dst, buf[:n])
			total += written
			err = cmp.Or(writeErr, err) // the end of src must not hide it
		}
	}
	if !errors.Is(err, io.EOF) {
		return total, err
	}
	if half, ok := dst.(interface{ CloseWrite() error }); ok {
		return total, half.CloseWrite()
	}
	return total, dst.Close()
}

// read reads from src until the tunnel has been idle for too long.
func (s *idleTimer) read(src net.Conn, p []byte) (int, error) {
	for {
		until := s.endsAt()
		if err := src.SetReadDeadline(until); err != nil {
			return 0, err
		}
		n, err := src.Read(p)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) || !time.Now().Before(s.endsAt()) {
			return n, err
		}
	}
}

// writeWithTimeout writes p. dst has writeTimeout to accept it.
func writeWithTimeout(dst net.Conn, p []byte) (int64, error) {
	if err := dst.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return 0, err
	}
	n, err := dst.Write(p)
	return int64(n), err
}
