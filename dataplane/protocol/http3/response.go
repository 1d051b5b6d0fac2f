package http3

import (
	"bytes"
	"errors"
	"iter"
	"os"
	"strconv"
	"time"
	"unsafe"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"
)

const (
	maxBuffered = 4 << 10  // a smaller piece of the body is sent together with what precedes it
	maxWrite    = 32 << 10 // the progress of a client is seen in steps of this many bytes
	maxTail     = 1 << 10  // bytes of a response that may wait in QUIC after the request has ended
)

// Fields yields the names and values of headers or trailers. They need to be valid only until the next one is yielded.
type Fields = iter.Seq2[[]byte, []byte]

// LimitWrites sets how long the client may accept nothing of the response.
func (s *Stream) LimitWrites(limit time.Duration) {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.writeLimit = limit
}

// Inform sends an interim response, unless the final response has begun.
func (s *Stream) Inform(status int, fields Fields) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if s.hasHead {
		return nil
	}
	s.appendFields(status, fields)
	return s.flushLocked()
}

// WriteHead begins the final response. The head is sent with the first bytes of the body, or by Flush or End.
func (s *Stream) WriteHead(status int, fields Fields) {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.hasHead = true
	s.appendFields(status, fields)
}

// Write adds a piece to the body. A small piece may wait for Flush or End.
func (s *Stream) Write(piece []byte) error {
	if len(piece) == 0 {
		return nil
	}
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.bodySize += int64(len(piece))
	s.out = appendFrameHeader(s.out, frameData, len(piece))
	if len(s.out)+len(piece) <= maxBuffered {
		s.out = append(s.out, piece...)
		return nil
	}
	if err := s.flushLocked(); err != nil {
		return err
	}
	return s.writeLocked(piece, nil)
}

// Flush sends what has been written.
func (s *Stream) Flush() error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	return s.flushLocked()
}

// End completes the response. trailers may be nil. It includes StopWatching.
func (s *Stream) End(trailers Fields) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if trailers != nil {
		s.appendFields(0, trailers)
	}
	if err := s.flushAllLocked(); err != nil {
		return err
	}
	s.StopWatching() // Close cancels the context that is watched
	s.conn.responseEnds(s.written, s.openedAt.Add(time.Duration(s.steadyUntil.Load())))
	s.hasEnded = true
	_ = s.quic.Close() // it fails if the client has stopped reading, which it may do once it has all bytes
	return nil
}

// CutOff sends what has been written of a response that cannot be completed. The stream is reset after Handler.Serve has
// returned, once the client has had time to read that.
func (s *Stream) CutOff() {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.isCutOff = s.flushAllLocked() == nil
}

// flushAllLocked is like flushLocked, but waits until the client's window has room for everything. An ordinary write
// returns while its last packet still waits for that, so a client that reads nothing would seem to have the response.
func (s *Stream) flushAllLocked() error {
	isPadding := len(s.out) == 0
	if isPadding {
		if s.bodySize == 0 {
			return nil
		}
		s.out = appendFrameHeader(s.out, frameData, 0)
	}
	split := max(0, len(s.out)-maxTail)
	head := s.out[:split]
	tail := s.out[split:]
	s.out = s.out[:0]
	err := s.writeLocked(head, nil)
	if err == nil {
		err = s.writeTailLocked(tail)
	}
	if isPadding && isByClient(err) { // the client may stop reading once it has all bytes
		return nil
	}
	return err
}

func (s *Stream) writeTailLocked(tail []byte) error {
	err := s.quic.TryWriteAll(tail)
	if errors.Is(err, quic.ErrWouldBlock) {
		return s.writeLocked(tail, func(all int) int { return all }) // a write with a limiter buffers nothing
	}
	s.written += int64(len(tail))
	return err
}

// isByClient reports whether a write has failed because the client has cancelled the stream or closed the connection.
func isByClient(err error) bool {
	if reset, ok := errors.AsType[*quic.StreamError](err); ok {
		return reset.Remote
	}
	closed, ok := errors.AsType[*quic.ApplicationError](err)
	return ok && closed.Remote
}

func (s *Stream) flushLocked() error {
	err := s.writeLocked(s.out, nil)
	s.out = s.out[:0]
	return err
}

func (s *Stream) writeLocked(b []byte, limiter func(int) int) error {
	defer s.writing.end()
	for len(b) > 0 {
		now := time.Now()
		piece := b[:min(len(b), maxWrite)]
		// The piece counts as taken, because QUIC does not report the progress within a write.
		s.steadyUntil.Store(int64(s.intake.SteadyUntil(s.written+int64(len(piece)), now.Sub(s.openedAt))))
		s.beginWait(&s.writing, now)
		if err := s.quic.SetWriteDeadline(now.Add(s.writeLimit)); err != nil {
			return err
		}
		n, err := s.quic.WriteWithLimit(piece, limiter)
		if err != nil && (n == 0 || !errors.Is(err, os.ErrDeadlineExceeded)) {
			return err
		}
		s.written += int64(n)
		b = b[n:]
	}
	return nil
}

// appendFields adds a HEADERS frame to the output. The status of trailers is zero.
func (s *Stream) appendFields(status int, fields Fields) {
	pool := &s.conn.listener.encoders
	e := pool.Get().(*encoder) // the pool holds nothing else
	defer pool.Put(e)
	e.block.Reset()
	if status != 0 {
		e.add([]byte(":status"), strconv.AppendInt(e.digits[:0], int64(status), 10))
	}
	for name, value := range fields {
		e.add(name, value)
	}
	_ = e.qpack.Close() // it never fails
	if e.block.Len() > 0 {
		s.out = append(appendFrameHeader(s.out, frameHeaders, e.block.Len()), e.block.Bytes()...)
	}
}

// encoder encodes a field section.
type encoder struct {
	qpack  *qpack.Encoder
	block  bytes.Buffer
	name   []byte // in lower case
	digits [3]byte
}

func newEncoder() *encoder {
	e := new(encoder)
	e.qpack = qpack.NewEncoder(&e.block)
	return e
}

func (e *encoder) add(name, value []byte) {
	e.name = e.name[:0]
	for _, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		e.name = append(e.name, c)
	}
	// A bytes.Buffer accepts every write.
	_ = e.qpack.WriteField(qpack.HeaderField{Name: borrow(e.name), Value: borrow(value)})
}

// borrow returns b as a string without a copy. QPACK's encoder does not keep it.
func borrow(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
