package http2

import (
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/protocol/message"

	"github.com/meshgw/meshgw/internal/sched/pause"
)

// ErrNotBegun matches the errors of streams that the peer did not process, or that were never sent.
// The request may be sent elsewhere.
var ErrNotBegun = errors.New("the peer has not begun the request")

// ResetError means that the peer, or this side, has reset a stream.
type ResetError struct {
	Code           Code
	notBegun       bool
	isHeadTooLarge bool
}

// Error implements error.
func (e *ResetError) Error() string { return "stream reset: " + e.Code.String() }

// Is implements the interface of errors.Is.
func (e *ResetError) Is(target error) bool {
	return (e.notBegun && target == ErrNotBegun) ||
		(e.isHeadTooLarge && target == message.ErrHeadTooLarge)
}

// LostError means that the connection of a stream has ended.
type LostError struct {
	// Another is true for all but one stream of a connection: they have one failure in common.
	Another bool

	// AcceptedOthers means that the endpoint's GOAWAY left out this stream, but not all streams of the connection.
	AcceptedOthers bool

	err       error
	notBegun  bool
	announced bool // the peer had sent GOAWAY
}

// Error implements error.
func (e *LostError) Error() string { return "connection lost: " + e.err.Error() }

// Unwrap returns why the connection has ended.
func (e *LostError) Unwrap() error { return e.err }

// Is implements the interface of errors.Is.
func (e *LostError) Is(target error) bool {
	return (e.notBegun && target == ErrNotBegun) ||
		(e.announced && target == ErrLeaving)
}

var errPeerStopped = errors.New("the peer wants no more of the body")

// Stream is a request with its response. One goroutine at a time may read, and one may write. Reset
// may be called concurrently.
type Stream struct {
	// Head is the head of the request, on a connection of a client. It is not modified.
	Head   Head
	Opened time.Time // when Head arrived
	Served bool      // for use by the Handler

	// Surplus means that memory has stayed short, and that the client has many other requests in progress.
	Surplus bool

	prepaid bool // startCost is counted for it; only its handler uses this once it runs

	conn       *Conn
	id         uint32
	headOffset int64 // offset of its head in the output of the connection

	// Guarded by conn.mu.
	err      error // why it has ended early; nil = it has not
	progress uint  // increases when data of either body is sent or received
	limits   Limits
	reader   *waiter
	writer   *waiter
	onReset  func()
	watching bool // onReset was not called

	charged    int         // bytes of the memory budget that the stream holds
	advance    *time.Timer // ends the effect of PayInAdvance; nil if there is none
	readWaits  time.Time   // since when the reader has waited under Limits.Read; zero if it is not waiting
	writeWaits time.Time   // since when the writer has waited under Limits.Write; zero if it is not waiting

	sent   int64         // bytes of the body that this side has sent
	intake budget.Intake // of the peer, with times since Opened

	readingStopped bool   // StopReading was called
	readWhole      bool   // see Config.ReadsWhole
	body           pieces // received, not read yet
	length         int64  // by Content-Length; -1 = unknown
	received       int64
	peerDone       bool // the peer has ended its side
	peerReset      bool // the peer has reset the stream
	trailers       []message.Field
	responseHeads  []Head // unread response heads: interim ones, then the final one
	hasResponse    bool   // the final response head has arrived
	noBody         bool   // the response has no body, whatever its Content-Length

	receiveWindow
	sendState
}

// sendState is the state of the body that this side sends. Conn.mu guards it.
type sendState struct {
	sendWindow  int64 // left of the peer's receive window
	queued      bool  // is in conn.waiting
	hasTurn     bool  // removed from conn.waiting, to send next
	headSent    bool  // the final head was sent
	sendDone    bool  // this side has ended
	peerStopped bool  // the peer does not read the rest
}

func (c *Conn) newStream(id uint32) *Stream {
	s := c.idle.takeStream()
	s.conn = c
	s.id = id
	s.length = -1
	s.watching = true
	s.group = ""
	s.windowSize = defaultWindow
	s.windowLeft = defaultWindow
	s.sendWindow = c.peerWindow
	return s
}

// Limits are the timeouts of a stream.
type Limits struct {
	Read  time.Duration // how long Next and Answer wait while no data is sent or received; zero means no limit
	Write time.Duration // how long Write waits while no data is sent or received; zero means no limit

	ReadBy, WriteBy time.Time // deadlines for reading and writing; zero means none
	Since           time.Time // if not zero, pauses of the process since then extend the deadlines
}

// Limit sets the limits, also for calls in progress.
func (s *Stream) Limit(to Limits) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.limits = to
	s.wakeAll()
}

func (s *Stream) wakeAll() {
	wake(&s.reader)
	wake(&s.writer)
}

// waitFor waits until at is woken. It returns os.ErrDeadlineExceeded after idle without progress,
// and at the time by. conn.mu is held.
func (s *Stream) waitFor(at **waiter, idle time.Duration, by time.Time) error {
	since := s.limits.Since
	if since.IsZero() || by.IsZero() {
		return s.waitUntil(at, idle, by)
	}
	deadline := pause.Deadline{Pauses: s.conn.cfg.Pauses, From: since, Timeout: by.Sub(since)}
	by = deadline.At()
	err := s.waitUntil(at, idle, by)
	if err != nil && deadline.At().After(by) {
		return nil // the caller waits again
	}
	return err
}

// waitUntil is waitFor with a deadline that no pause extends.
func (s *Stream) waitUntil(at **waiter, idle time.Duration, by time.Time) error {
	if idle <= 0 {
		if s.conn.wait(at, by) {
			return nil
		}
		return os.ErrDeadlineExceeded
	}
	since := &s.readWaits
	if at == &s.writer {
		since = &s.writeWaits
	}
	*since = time.Now()
	defer func() { *since = time.Time{} }()
	for moved, until := s.progress, since.Add(idle); ; {
		isLast := !by.IsZero() && !until.Before(by)
		if isLast {
			until = by
		}
		switch {
		case s.conn.wait(at, until):
			return nil
		case isLast:
			return os.ErrDeadlineExceeded
		case s.progress != moved, at == &s.writer && s.waitsForSocket():
			return nil
		}
		until = since.Add(idle + s.conn.cfg.Pauses.Excused(*since))
		if !until.After(time.Now()) {
			return os.ErrDeadlineExceeded
		}
	}
}

// waitsForSocket reports whether only a full socket holds the writer back, and the owner of the connection
// watches the peer's progress. A socket reports free space long after a slow peer has read. conn.mu is held.
func (s *Stream) waitsForSocket() bool {
	return s.conn.cfg.Progress == 0 && s.queued && s.conn.window > 0
}

// fail ends the stream early. conn.mu is held.
func (s *Stream) fail(err error) {
	if s.err != nil {
		return
	}
	s.err = err
	s.wakeAll()
	if s.watching && s.onReset != nil {
		go s.onReset()
	}
	s.watching = false
}

// Watch sets the limits, and a function that is called in its own goroutine if the stream ends
// early: if the peer has reset it, or with its connection. It is also called if that has happened
// already.
func (s *Stream) Watch(onReset func(), limits Limits) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.limits = limits
	s.onReset = onReset
	if !s.watching {
		go onReset()
	}
}

// StopWatching cancels Watch. It returns false if the function was called.
func (s *Stream) StopWatching() bool {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	stopped := s.watching
	s.watching = false
	return stopped
}

// Next returns the next piece of the received body, valid until the next call; io.EOF after the
// last one.
func (s *Stream) Next() ([]byte, error) { return s.next(inputSize) }

// Read implements io.Reader.
func (s *Stream) Read(p []byte) (int, error) {
	b, err := s.next(len(p))
	return copy(p, b), err
}

// ReadArrived implements message.ArrivedReader.
func (s *Stream) ReadArrived(p []byte) (n int) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	for n < len(p) && s.body.size > 0 && !s.readingStopped {
		n += copy(p[n:], s.body.next(len(p)-n))
	}
	s.returnWindow(n)
	s.settle()
	return n
}

func (s *Stream) next(n int) ([]byte, error) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	for s.body.size == 0 || s.readingStopped {
		switch {
		case s.readingStopped:
			return nil, os.ErrDeadlineExceeded
		case s.peerDone:
			return nil, io.EOF
		case s.err != nil:
			return nil, s.err
		}
		if err := s.waitFor(&s.reader, s.limits.Read, s.limits.ReadBy); err != nil {
			return nil, err
		}
	}
	b := s.body.next(n)
	s.returnWindow(len(b))
	s.settle()
	return b, nil
}

// AwaitReset waits until the stream has ended early, up to the given time.
func (s *Stream) AwaitReset(most time.Duration) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	for by := time.Now().Add(most); s.err == nil; {
		if !s.conn.wait(&s.reader, by) {
			return
		}
	}
}

// Failed reports whether the stream has ended early.
func (s *Stream) Failed() bool {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.err != nil
}

// Violated resets the stream with a protocol error, although it got a response.
func (s *Stream) Violated() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.conn.out.buf = appendReset(s.conn.out.buf, s.id, ProtocolError)
	s.conn.out.flushSoon()
}

// StopReading makes the current and all later calls of Next fail.
func (s *Stream) StopReading() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.readingStopped = true
	wake(&s.reader)
}

// Drain reads and drops the rest of the body after a whole response, up to most bytes, the time by and
// a silence of idle. After a part of one it returns at once, so that the peer learns of it.
func (s *Stream) Drain(most int, idle time.Duration, by time.Time) {
	s.conn.mu.Lock()
	answered := s.sendDone
	s.readingStopped = false
	s.limits.Read = idle
	s.limits.ReadBy = by
	s.conn.mu.Unlock()
	for dropped := 0; answered && dropped < most; {
		piece, err := s.Next()
		if err != nil {
			return
		}
		dropped += len(piece)
	}
}

// Waiting returns how many bytes of the body have arrived and were not read, and whether they are
// the end of the body.
func (s *Stream) Waiting() (n int, all bool) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.body.size, s.peerDone
}

// AwaitBody waits until some of the body has arrived or has ended, up to the given time.
func (s *Stream) AwaitBody(most time.Duration) { s.AwaitEnd(0, most) }

// AwaitEnd waits until the body has ended or is larger than size, up to the given time.
func (s *Stream) AwaitEnd(size int, most time.Duration) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	for by := time.Now().Add(most); s.body.size <= size && !s.peerDone && s.err == nil; {
		if !s.conn.wait(&s.reader, by) {
			return
		}
	}
}

// Trailers returns the trailer fields, once the body has ended.
func (s *Stream) Trailers() []message.Field {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	return s.trailers
}

// SendHead sends a header block that AppendStatus and AppendField have made. final is false for an
// interim response. end means that no body follows.
func (s *Stream) SendHead(block []byte, final, end bool) error {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := s.sendErr(); err != nil {
		return err
	}
	if !final && len(c.out.buf) > maxUnread/4 {
		return nil // an endless series of interim responses must not pile up for a client that does not read
	}
	c.out.queueHeaders(s.id, block, end)
	s.headSent = s.headSent || final
	if end {
		s.endSending()
	}
	if end || !final {
		c.out.flush()
	}
	return nil
}

// Flush sends the queued output of the connection.
func (s *Stream) Flush() {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.conn.out.flush()
}

// SendTrailers ends the body with trailer fields, encoded as for SendHead.
func (s *Stream) SendTrailers(block []byte) error { return s.SendHead(block, true, true) }

// Write sends a piece of the body. It waits while the peer accepts none.
func (s *Stream) Write(p []byte) (int, error) {
	left, err := s.send(p, false)
	return len(p) - left, err
}

// WriteLast sends the last piece, which may be empty.
func (s *Stream) WriteLast(p []byte) error {
	_, err := s.send(p, true)
	return err
}

// sendErr returns why nothing more can be sent; nil if it can. conn.mu is held.
func (s *Stream) sendErr() error {
	switch {
	case s.err != nil:
		return s.err
	case s.sendDone || s.peerStopped:
		return errPeerStopped
	}
	return nil
}

// endSending ends this side. conn.mu is held.
func (s *Stream) endSending() {
	s.sendDone = true
	if s.peerDone {
		s.conn.removeStream(s)
	}
}

// send sends a piece of the body, and returns how many bytes were not sent.
func (s *Stream) send(p []byte, last bool) (left int, err error) {
	c := s.conn
	c.mu.Lock()
	defer c.mu.Unlock()
	turn := false // this stream may use the capacity of the connection
	for err == nil && (len(p) > 0 || (last && !s.sendDone)) {
		if err = s.sendErr(); err != nil {
			break
		}
		room := c.sendCapacity()
		isNext := turn || len(c.waiting) == 0
		maySend := s.sendWindow > 0 && room > 0 && isNext
		if len(p) == 0 || maySend {
			n := min(len(p), maxFrame, int(min(s.sendWindow, maxFrame)), max(room, 0))
			c.sendData(s, p[:n], last && n == len(p))
			p = p[n:]
			turn = false
			c.wakeNextWriter()
			continue
		}
		if len(c.out.buf) > 0 && !c.out.writing {
			c.out.flush() // that may free capacity
			continue
		}
		if turn {
			c.wakeNextWriter()
		}
		if s.sendWindow > 0 && !s.queued {
			s.queued = true
			c.waiting = append(c.waiting, s)
		}
		err = s.waitFor(&s.writer, s.limits.Write, s.limits.WriteBy)
		turn = s.hasTurn
		s.hasTurn = false
	}
	c.dequeue(s)
	if turn {
		c.wakeNextWriter()
	}
	c.out.flush()
	return len(p), err
}

// sendData queues a DATA frame. c.mu is held.
func (c *Conn) sendData(s *Stream, p []byte, end bool) {
	flags := byte(0)
	if end {
		flags = flagEndStream
	}
	c.out.grow(frameHead + len(p))
	c.out.buf = append(appendFrame(c.out.buf, len(p), frameData, flags, s.id), p...)
	s.sent += int64(len(p))
	s.sendWindow -= int64(len(p))
	c.window -= int64(len(p))
	if c.window == 0 && !c.server {
		c.windowEmptyAt = time.Now()
	}
	s.progress++
	if end {
		s.endSending()
	}
}

// sendCapacity returns how many bytes of bodies the connection can accept. c.mu is held.
func (c *Conn) sendCapacity() int {
	most := maxOutput
	if c.server && len(c.out.buf) >= tightOutput && c.cfg.Memory.IsTight() {
		most = len(c.out.buf)
	}
	return int(min(c.window, int64(most-len(c.out.buf))))
}

// wakeNextWriter wakes the stream that has waited longest, if the connection has capacity. c.mu is
// held.
func (c *Conn) wakeNextWriter() {
	if len(c.waiting) == 0 || c.sendCapacity() <= 0 {
		return
	}
	s := c.waiting[0]
	c.waiting[0] = nil // the array outlives the stream
	c.waiting = c.waiting[1:]
	s.queued = false
	s.hasTurn = true
	wake(&s.writer)
}

// dequeue removes a stream from the waiting ones. c.mu is held.
func (c *Conn) dequeue(s *Stream) {
	if s.queued {
		s.queued = false
		c.waiting = slices.DeleteFunc(c.waiting, func(other *Stream) bool { return other == s })
	}
}

// Reset resets the stream, unless it has ended.
func (s *Stream) Reset(code Code) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.reset(code)
	s.conn.out.flushSoon()
}

// Abort is like Reset, but also calls the function of Watch. It is for a caller other than the stream's handler.
func (s *Stream) Abort(code Code) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.fail(&ResetError{Code: code})
	s.reset(code)
	s.conn.out.flushSoon()
}

// reset is Reset with conn.mu held.
func (s *Stream) reset(code Code) {
	c := s.conn
	if c.streams[s.id] != s {
		return
	}
	c.out.buf = appendReset(c.out.buf, s.id, code)
	s.watching = false
	s.fail(&ResetError{Code: code})
	c.removeStream(s)
}

// Close releases the stream. If this side has not ended, it resets the stream with code; if only
// the peer has not, it resets it, too. No other goroutine may use the stream any more.
func (s *Stream) Close(code Code) {
	s.conn.mu.Lock()
	defer s.conn.mu.Unlock()
	s.close(code)
}

// close is Close with conn.mu held.
func (s *Stream) close(code Code) {
	c := s.conn
	switch {
	case c.streams[s.id] != s:
	case s.sendDone && c.server: // the client need not send the rest (RFC 9113, section 8.1)
		s.reset(NoError)
	case s.sendDone:
		s.reset(Cancel)
	default:
		s.reset(code)
	}
	s.dropBody()
	c.out.flush()
}
