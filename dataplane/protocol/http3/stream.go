package http3

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/qpack"
	"github.com/quic-go/quic-go"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// readBuffer holds the head of most requests. Larger reads of a body bypass it.
const readBuffer = 1 << 10

var errMalformed = errors.New("the request is malformed")

// Stream is one request with its response. One goroutine may read the body while another writes the response.
type Stream struct {
	Head http2.Head

	conn             *Conn
	quic             *quic.Stream
	openedAt         time.Time
	reading, writing wait
	window           *window
	steadyUntil      atomic.Int64 // the last result of intake

	stopWatching func() bool
	isCancelled  bool // the function of Watch has been called, or will be

	frames      frameReader
	declared    int64  // see DeclareLength; negative if unknown
	received    int64  // the sum of the lengths of the DATA frames
	early       []byte // what Prefetch has read, and Read has not returned yet
	readErr     error  // why the body has ended; io.EOF if it is complete
	trailers    []message.Field
	hasTrailers bool // the trailer section has been read

	readMu         sync.Mutex    // guards the next three fields, and the read deadline
	readLimit      time.Duration // zero means no limit
	hasOwnDeadline bool          // the current read does not use readLimit
	isStopped      bool

	writeMu    sync.Mutex // guards the rest
	writeLimit time.Duration
	out        []byte        // frames that have not been written yet
	hasHead    bool          // the final head is in out, or has been written
	bodySize   int64         // bytes that were passed to Write
	written    int64         // bytes of all frames that QUIC has taken
	intake     budget.Intake // of the client, with times since openedAt
	hasEnded   bool
	isCutOff   bool
}

func newStream(c *Conn, accepted *quic.Stream) *Stream {
	w := openWindow(c, accepted)
	return &Stream{
		conn:       c,
		quic:       accepted,
		openedAt:   time.Now(),
		window:     w,
		frames:     frameReader{in: bufio.NewReaderSize(w, readBuffer)},
		declared:   -1,
		writeLimit: c.listener.cfg.HeadTimeout,
	}
}

// Watch calls cancelled in another goroutine when the client cancels the request or the connection ends.
func (s *Stream) Watch(cancelled func()) {
	s.stopWatching = context.AfterFunc(s.quic.Context(), cancelled)
}

// StopWatching undoes Watch. It returns false if that is too late. It may be called several times.
func (s *Stream) StopWatching() bool {
	if s.stopWatching != nil {
		s.isCancelled = !s.stopWatching()
		s.stopWatching = nil
	}
	return !s.isCancelled
}

// IsCancelled reports whether the client no longer wants a response.
func (s *Stream) IsCancelled() bool { return s.quic.Context().Err() != nil }

// IsCancellation reports whether a read has failed because the stream was reset or the connection has ended.
func IsCancellation(err error) bool {
	_, isReset := errors.AsType[*quic.StreamError](err)
	return isReset || errors.Is(err, net.ErrClosed)
}

// Reset aborts the request and the response.
func (s *Stream) Reset(code Code) {
	s.quic.CancelRead(code.forStream())
	s.quic.CancelWrite(code.forStream())
}

// serve reads the head, and passes the request to handler.
func (s *Stream) serve(handler Handler) {
	switch err := s.readHead(); {
	case errors.Is(err, errMalformed):
		s.Reset(messageError)
		return
	case err != nil:
		s.conn.closeAfter(err)
		s.Reset(requestIncomplete)
		return
	}
	handler.Serve(s)
	if s.hasEnded {
		s.quic.CancelRead(noError.forStream()) // the client can stop sending a body that was not needed
		return
	}
	if s.isCutOff {
		s.awaitArrival()
	}
	s.Reset(InternalError)
}

func (s *Stream) readHead() (err error) {
	now := time.Now()
	s.beginWait(&s.reading, now)
	defer s.reading.end()
	if err := s.quic.SetReadDeadline(now.Add(s.conn.listener.cfg.HeadTimeout)); err != nil {
		return err
	}
	for {
		switch err := s.frames.next(); {
		case err != nil:
			return err
		case s.frames.kind == frameHeaders:
			s.Head, err = s.readFields(true)
			return err
		case !isExtension(s.frames.kind):
			return connError(frameUnexpected)
		}
		if err := s.frames.skip(); err != nil {
			return err
		}
	}
}

// readFields reads the current frame as the head of a request, or as its trailers.
func (s *Stream) readFields(isHead bool) (http2.Head, error) {
	limit := s.conn.listener.cfg.HeadLimit
	if s.frames.remaining > uint64(limit) {
		return http2.Head{TooLarge: true}, nil
	}
	block, err := s.frames.readPayload()
	if err != nil {
		return http2.Head{}, err
	}
	next := qpack.NewDecoder().Decode(withoutBase(block))
	head, isValid := http2.ParseFields(func(yield func(name, value string) bool) {
		for {
			var field qpack.HeaderField
			if field, err = next(); err != nil || !yield(field.Name, field.Value) {
				return
			}
		}
	}, limit, isHead)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return head, connError(decompressionFailed)
	case !isValid:
		return head, errMalformed
	}
	return head, nil
}

// withoutBase sets the Base of a field section to zero, in place. A section that does not use the dynamic table may have
// any Base (RFC 9204, section 4.5.1.2), but the decoder accepts only zero.
func withoutBase(block []byte) []byte {
	const signBit, prefixBits, moreBit, maxBytes = 0x80, 0x7f, 0x80, 10
	if len(block) < 2 || block[0] != 0 || block[1]&signBit != 0 {
		return block
	}
	last := 1
	for hasMore := block[1] == prefixBits; hasMore; hasMore = block[last]&moreBit != 0 {
		last++
		if last == len(block) || last > maxBytes {
			return block
		}
	}
	block[last-1] = 0
	block[last] = 0
	return block[last-1:]
}

// stalledSince returns since when the request has been waiting for a client that is not steady, or the zero time.
// That time may be in the future.
func (s *Stream) stalledSince() time.Time {
	reading := s.reading.since.Load()
	writing := s.writing.since.Load()
	if reading == 0 || (writing != 0 && writing < reading) {
		reading = writing
	}
	if reading == 0 {
		return time.Time{}
	}
	return s.openedAt.Add(time.Duration(max(reading, s.steadyUntil.Load())))
}

// wait records since when a stream has been waiting for its client.
type wait struct {
	since atomic.Int64 // nanoseconds after Stream.openedAt, at least 1; zero if the stream is not waiting
}

func (s *Stream) beginWait(w *wait, now time.Time) {
	w.since.Store(max(1, int64(now.Sub(s.openedAt))))
}

func (w *wait) end() { w.since.Store(0) }
