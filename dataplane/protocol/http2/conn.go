package http2

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/internal/sched/pause"
)

// Config has the settings of connections of one kind.
type Config struct {
	HeadLimit int           // size of a head in bytes, counted as in RFC 9113, section 6.5.2
	Silence   time.Duration // send a PING to a peer that has been silent this long
	Idle      time.Duration // close a client's connection that has been unused this long; 0 = twice Silence
	Reply     time.Duration // time for the peer to reply to the PING
	Progress  time.Duration // time in which the peer must accept some bytes; 0 if the owner of the connection watches that

	// Check inspects the first bytes from an endpoint, and returns an error if they are not HTTP/2.
	// nil = no check.
	Check func(first []byte) error

	// Pace returns when so many new requests of a client may be served. Nothing is read meanwhile. nil = at once.
	Pace func(requests int)

	// ReadsWhole reports whether the handler reads the whole body of requests for a path before it
	// does anything else. Their windows grow as the body arrives, which saves the client round trips.
	// It may be nil.
	ReadsWhole func(path []byte) bool

	Streams int // how many streams a client may open concurrently; 0 for connections to endpoints

	Pauses *pause.Detector // extends the timeouts; may be nil
	Memory *budget.Budget  // counts unread data and queued output; may be nil

	NeverDelay bool // new streams get a handler even while Memory is short

	// LargeWindows is for the link between regions. Streams start with larger windows, which also grow further.
	LargeWindows bool
}

// PatientHandler is a Handler whose client may pause for longer than Config.Silence and Config.Reply allow.
type PatientHandler interface {
	Patience() time.Duration // returns how long the client may be silent and leave a PING unanswered
}

// Handler serves the requests of a client's connection.
type Handler interface {
	// Serve serves a request, in a goroutine of its own.
	Serve(s *Stream)

	// Ended is called after each request, as the last use of s. reset says that the client has reset it early.
	Ended(s *Stream, reset bool)

	// Full is called when the maximum number of streams is open.
	Full()

	// Violated is called for each protocol violation of the client.
	Violated(what string)
}

const (
	connWindow         = 1 << 30  // the connection's window; the limits are those of its streams
	maxOutput          = 69 << 10 // queued output above which streams wait; the frames of one read from an endpoint fit
	tightOutput        = 8 << 10  // maxOutput while memory is tight; one more frame may exceed it
	maxUnread          = 1 << 20  // queued output above which the peer is disconnected, since it sends and does not read
	minFrameCost       = 64       // smallest number of bytes that a frame of a split header block counts for
	closeTimeout       = time.Second
	defaultPeerStreams = 1000 // concurrent streams of an endpoint that has not sent a limit
	lastWriteTimeout   = 10 * time.Millisecond
	lastPingTimeout    = 250 * time.Millisecond
)

// Conn is an HTTP/2 connection. Its streams, windows and output change together, so one lock guards
// them and their many methods are of one type.
type Conn struct {
	cfg     *Config
	handler Handler // nil unless the peer is a client
	conn    net.Conn
	owner   io.Closer // closes conn; nil = Run does
	server  bool      // this side is the server
	out     output
	done    chan struct{} // closed when Run has returned

	readState

	mu              sync.Mutex // guards the rest, and out
	streams         map[uint32]*Stream
	waiters         []*waiter       // unused ones
	waiting         []*Stream       // streams with data to send, for which the connection has no capacity
	handlers        int             // running handlers and delayed streams, also of streams that were reset
	delayed         []delayedStream // oldest first
	pollsMemory     bool            // a timer will run startDelayed
	idle            idleHandlers
	handlerRoutines int            // goroutines of handlers, idle ones included
	noHandlers      *waiter        // waits until handlerRoutines is 0
	err             error          // why the connection has ended; nil = it is open
	draining        bool           // no new streams are allowed
	gotGoAway       bool           // the endpoint has sent GOAWAY
	acceptedSome    bool           // the endpoint's GOAWAY includes at least one stream
	lastStream      uint32         // id of the last stream that was opened
	goAwaySent      bool           // the first of two GOAWAY frames was sent
	delivered       bool           // see HasDelivered
	window          int64          // bytes that may be sent on all streams
	windowEmptyAt   time.Time      // when window became 0; zero while it has room
	received        int64          // bytes received since the last WINDOW_UPDATE
	extraWindow     map[string]int // sum by which the windows of each group of streams have grown
	skipsIDs        bool           // the client skips stream ids
	wasUsed         bool           // a stream or a PING of the peer since the last read timeout
	recent          [32]closedStream
	recentAt        int

	peerSettings
}

// readState is used by Run only.
type readState struct {
	in               input
	decoder          *headDecoder
	splitHead        frame  // first frame of a header block in several frames; stream 0 = none is in progress
	splitBlock       []byte // the received part of the block
	splitCost        int    // bytes that it counts for
	starting         []*Stream
	hasRead          bool // input since the last read timeout
	reads            atomic.Uint64
	pingSent         bool          // no reply to our PING yet
	pingWaitExtended bool          // the wait for the reply was extended once
	interval         time.Duration // the time from the last read timeout to the next
	unusedFor        time.Duration // for how long there was no stream, as of the last read timeout
	silentFor        time.Duration // for how long nothing has arrived, as of the last read timeout
	acked            uint64        // bytes that the peer had acknowledged at the last read timeout
}

// peerSettings are the settings of the peer, and what is reserved by them. Conn.mu guards them.
type peerSettings struct {
	ready       chan struct{} // closed when they have arrived
	peerWindow  int64
	peerStreams int
	extended    bool // the peer accepts extended CONNECTs
	reserved    int  // streams that Reserve has promised
}

// closedStream is what is stored about a stream after its end.
type closedStream struct {
	id       uint32
	peerDone bool // the peer has ended its side, and must not send more
}

func newConn(conn net.Conn, cfg *Config, server bool, already []byte) *Conn {
	c := &Conn{
		cfg:       cfg,
		conn:      conn,
		server:    server,
		readState: readState{decoder: newHeadDecoder(cfg.HeadLimit, !server)},
		streams:   map[uint32]*Stream{},
		window:    defaultWindow,
		peerSettings: peerSettings{
			peerWindow:  defaultWindow,
			peerStreams: defaultPeerStreams,
			ready:       make(chan struct{}),
		},
		done: make(chan struct{}),
	}
	c.in.init(conn, already)
	c.out.init(c)
	return c
}

// Errors of connections.
var (
	errSilent   = errors.New("the peer does not answer")
	errFinished = errors.New("the connection has served its purpose")
	errUnread   = errors.New("the peer does not read")
)

// connError is a protocol violation that ends the connection.
type connError struct {
	code Code
	what string
}

// Error implements error.
func (e connError) Error() string { return e.code.String() + ": " + e.what }

// streamError is a protocol violation that ends its stream.
type streamError connError

// Error implements error.
func (e streamError) Error() string { return connError(e).Error() }

// Run reads from the connection until it ends, and closes it, unless that is left to its owner: see
// Server. It returns the reason.
func (c *Conn) Run() error {
	defer close(c.done)
	err := c.preface()
	for err == nil {
		if err = c.handleFrames(); err == nil {
			c.in.releaseIfEmpty() // the new requests may have to wait
			c.startHandlers()
			err = c.waitForInput()
		}
	}
	c.in.release()
	c.mu.Lock()
	for _, s := range c.starting { // no handler will close them
		s.dropBody()
	}
	c.mu.Unlock()
	violation, ok := errors.AsType[connError](err)
	if ok {
		c.reportViolation(violation.what)
		c.mu.Lock()
		c.out.buf = appendGoAway(c.out.buf, c.lastStream, violation.code)
		c.mu.Unlock()
	}
	c.fail(err, ok || errors.Is(err, errFinished))
	return err
}

func (c *Conn) reportViolation(what string) {
	if c.handler != nil {
		c.handler.Violated(what)
	}
}

// waitForInput sends what is queued, and waits for input.
func (c *Conn) waitForInput() error {
	c.mu.Lock()
	c.out.flushSoon()
	c.mu.Unlock()
	if len(c.in.buffered()) > len(c.in.firstByte) { // the peer may take its time with the rest of a frame
		c.cfg.Memory.Add(inputSize)
		defer c.cfg.Memory.Add(-inputSize)
	}
	for {
		err := c.in.fill()
		switch {
		case err == nil:
			c.hasRead = true
			c.reads.Add(1)
			return nil
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		}
		if err = c.handleSilence(); err != nil {
			return err
		}
	}
}

// handleSilence is called when the read deadline has passed. It decides whether the connection
// stays open, and sets the next deadline.
func (c *Conn) handleSilence() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := c.cfg.Silence
	heard := c.takesData() || c.hasRead
	unused := len(c.streams) == 0 && !c.wasUsed
	c.hasRead = false
	c.wasUsed = false
	c.unusedFor += c.interval
	if !unused {
		c.unusedFor = 0
	}
	c.silentFor += c.interval
	if heard || unused {
		c.silentFor = 0
	}
	switch {
	case c.goAwaySent: // the client has not replied to the PING
		c.sendLastGoAway()
		if len(c.streams) == 0 {
			next = lastWriteTimeout
		}
	case c.draining && len(c.streams) == 0 && !c.out.writing:
		return errFinished
	case c.draining && len(c.streams) == 0:
		next = lastWriteTimeout
	case c.server && c.unusedFor >= cmp.Or(c.cfg.Idle, 2*c.cfg.Silence):
		c.out.buf = appendGoAway(c.out.buf, c.lastStream, NoError)
		c.draining = true
		next = closeTimeout
	case heard || unused:
		c.pingSent = false
		c.pingWaitExtended = false
	case c.pingSent && c.silentFor < c.patience():
		next = min(next, c.patience()-c.silentFor)
	case c.pingSent && c.pingWaitExtended:
		return errSilent
	case c.pingSent: // the reply may have arrived while this process was paused
		c.pingWaitExtended = true
		next = lastPingTimeout
	default:
		c.out.buf = appendPing(c.out.buf, false, []byte("meshgw??"))
		c.pingSent = true
		next = c.cfg.Reply
	}
	c.interval = next
	c.out.flushSoon()
	return c.conn.SetReadDeadline(time.Now().Add(next))
}

// patience returns how long the peer may be silent, if that is longer than the time for a PING.
func (c *Conn) patience() time.Duration {
	if h, ok := c.handler.(PatientHandler); ok {
		return h.Patience()
	}
	return 0
}

// takesData reports whether the peer has acknowledged some of the data sent, and has more to receive:
// then its reply to a PING takes as long as the data before that.
func (c *Conn) takesData() bool {
	before := c.acked
	acked, more := socket.SentBytes(socket.Raw(socket.Unwrap(c.conn)))
	c.acked = acked
	return more && acked != before
}

const clientPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// preface exchanges the connection prefaces.
func (c *Conn) preface() error {
	c.interval = c.cfg.Silence
	if err := c.conn.SetReadDeadline(time.Now().Add(c.interval)); err != nil {
		return err
	}
	if !c.server {
		return c.checkFirstBytes()
	}
	c.mu.Lock()
	c.out.buf = appendSettings(
		c.out.buf,
		setting{settingStreams, uint32(c.cfg.Streams)},
		setting{settingHeadLimit, uint32(c.cfg.HeadLimit)},
	)
	c.out.buf = appendWindowUpdate(c.out.buf, 0, connWindow-defaultWindow)
	c.mu.Unlock()
	for {
		b := c.in.buffered()
		n := min(len(b), len(clientPreface))
		if string(b[:n]) != clientPreface[:n] {
			return connError{ProtocolError, "preface"}
		}
		if n == len(clientPreface) {
			c.in.r += n
			return nil
		}
		if err := c.waitForInput(); err != nil {
			return err
		}
	}
}

// checkFirstBytes lets Config.Check inspect the endpoint's first bytes.
func (c *Conn) checkFirstBytes() error {
	for c.cfg.Check != nil && len(c.in.buffered()) < frameHead {
		err := c.waitForInput()
		if other := c.cfg.Check(c.in.buffered()); other != nil {
			return other
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// handleFrames handles all complete frames in the buffer.
func (c *Conn) handleFrames() error {
	for {
		b := c.in.buffered()
		if len(b) < frameHead {
			return nil
		}
		f := parseFrame(b)
		if f.length > maxFrame {
			return connError{FrameSizeError, "frame_size"}
		}
		if len(b) < frameHead+f.length {
			return nil
		}
		c.in.r += frameHead + f.length
		err := c.handle(f, b[frameHead:frameHead+f.length])
		if reset, ok := errors.AsType[streamError](err); ok {
			c.reportViolation(reset.what)
			c.resetStream(f.stream, reset.code)
			err = nil
		}
		if err != nil {
			return err
		}
	}
}

func (c *Conn) handle(f frame, p []byte) error {
	if c.splitHead.stream != 0 && (f.kind != frameContinuation || f.stream != c.splitHead.stream) {
		return connError{ProtocolError, "continuation"}
	}
	if err := checkFrame(f); err != nil {
		return err
	}
	c.in.noteFrame(f)
	switch f.kind {
	case frameData:
		return c.handleData(f, p)
	case frameHeaders:
		return c.handleHeaders(f, p)
	case framePriority:
		if binary.BigEndian.Uint32(p)&maxWindow == f.stream {
			return streamError{ProtocolError, "priority"}
		}
	case frameRSTStream:
		return c.handleReset(f.stream, Code(binary.BigEndian.Uint32(p)))
	case frameSettings:
		return c.handleSettings(f, p)
	case framePushPromise:
		return connError{ProtocolError, "push"}
	case framePing:
		c.handlePing(f, p)
	case frameGoAway:
		c.handleGoAway(binary.BigEndian.Uint32(p) & maxWindow)
	case frameWindowUpdate:
		return c.handleWindowUpdate(f.stream, int64(binary.BigEndian.Uint32(p)&maxWindow))
	case frameContinuation:
		return c.handleContinuation(f, p)
	}
	return c.checkOutput()
}

// checkFrame checks the length of a frame, and whether it must or must not have a stream.
func checkFrame(f frame) error {
	onStream := true
	length := -1
	switch f.kind {
	case frameData, frameHeaders, framePushPromise, frameContinuation:
	case framePriority:
		length = 5
		if f.length != length && f.stream != 0 {
			return streamError{FrameSizeError, "frame_size"}
		}
	case frameRSTStream:
		length = 4
	case frameSettings:
		onStream = false
		if f.length%6 != 0 || (f.has(flagAck) && f.length != 0) {
			return connError{FrameSizeError, "frame_size"}
		}
	case framePing:
		onStream = false
		length = 8
	case frameGoAway:
		onStream = false
		if f.length < 8 {
			return connError{FrameSizeError, "frame_size"}
		}
	case frameWindowUpdate:
		onStream = f.stream != 0
		length = 4
	default:
		return nil // extension frames are ignored
	}
	switch {
	case onStream != (f.stream != 0):
		return connError{ProtocolError, "stream_id"}
	case length >= 0 && f.length != length:
		return connError{FrameSizeError, "frame_size"}
	}
	return nil
}

// checkOutput disconnects a peer that sends frames which need a reply, and does not read.
func (c *Conn) checkOutput() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.out.buf) > maxUnread {
		return errUnread
	}
	return nil
}

func (c *Conn) handleSettings(f frame, p []byte) error {
	if f.has(flagAck) {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; len(p) > 0; p = p[6:] {
		if err := c.applySetting(binary.BigEndian.Uint16(p), binary.BigEndian.Uint32(p[2:])); err != nil {
			return err
		}
	}
	c.out.buf = appendFrame(c.out.buf, 0, frameSettings, flagAck, 0)
	select {
	case <-c.ready:
	default:
		close(c.ready)
	}
	if len(c.out.buf) > maxUnread {
		return errUnread
	}
	return nil
}

// applySetting applies a setting of the peer. c.mu is held.
func (c *Conn) applySetting(id uint16, value uint32) error {
	switch id {
	case settingTableSize:
		c.out.confirmTableSize = true
	case settingEnablePush:
		if value > 1 || (value == 1 && !c.server) {
			return connError{ProtocolError, "setting"}
		}
	case settingStreams:
		c.peerStreams = int(min(value, maxWindow))
	case settingWindow:
		if value > maxWindow {
			return connError{FlowControlError, "setting"}
		}
		more := int64(value) - c.peerWindow
		c.peerWindow = int64(value)
		for _, s := range c.streams {
			s.sendWindow += more
			if s.sendWindow > maxWindow {
				return connError{FlowControlError, "setting"}
			}
			wake(&s.writer)
		}
	case settingFrameSize:
		if value < maxFrame || value >= 1<<24 {
			return connError{ProtocolError, "setting"}
		}
	case settingExtendedConnect:
		if value > 1 {
			return connError{ProtocolError, "setting"}
		}
		c.extended = value == 1
	}
	return nil
}

func (c *Conn) handlePing(f frame, p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !f.has(flagAck):
		c.wasUsed = true
		c.out.buf = appendPing(c.out.buf, true, p)
	case c.goAwaySent: // everything that the client sent before it got the first GOAWAY has arrived
		c.sendLastGoAway() // closes if there is no stream: it has read everything
	default:
		c.pingSent = false
	}
}

func (c *Conn) handleWindowUpdate(stream uint32, more int64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if stream == 0 {
		c.window += more
		if more == 0 || c.window > maxWindow {
			return connError{windowErrorCode(more), "window"}
		}
		c.windowEmptyAt = time.Time{}
		c.wakeNextWriter()
		return nil
	}
	s := c.streams[stream]
	if s == nil {
		return c.handleClosedStream(stream, false)
	}
	s.sendWindow += more
	if more == 0 || s.sendWindow > maxWindow {
		return streamError{windowErrorCode(more), "window"}
	}
	wake(&s.writer)
	return nil
}

// windowErrorCode returns the code for an invalid window update.
func windowErrorCode(more int64) Code {
	if more == 0 {
		return ProtocolError
	}
	return FlowControlError
}

// handleClosedStream handles a frame for a stream that is not open. sends means that only a peer
// that has not ended its side may send it. c.mu is held.
func (c *Conn) handleClosedStream(stream uint32, sends bool) error {
	switch isNew := stream > c.lastStream; {
	case isNew && c.draining && c.server && stream%2 == 1:
		return nil // the client did not know yet that its request is not processed
	case isNew, stream%2 == 0: // there is no server push
		return connError{ProtocolError, "idle_stream"}
	}
	for _, e := range c.recent {
		if e.id == stream && e.peerDone && sends {
			return streamError{StreamClosed, "closed_stream"}
		}
	}
	return nil // the frame was in transit when the stream ended
}

// removeStream removes a stream that has ended. c.mu is held.
func (c *Conn) removeStream(s *Stream) {
	if c.streams[s.id] != s {
		return
	}
	delete(c.streams, s.id)
	c.addGrowth(s.group, -s.growth())
	c.recent[c.recentAt%len(c.recent)] = closedStream{s.id, s.peerDone || s.peerReset}
	c.recentAt++
	if len(c.streams) == 0 && c.draining {
		c.closeSoon()
	}
}

// closeSoon lets Run end once the last output is written. c.mu is held.
func (c *Conn) closeSoon() {
	_ = c.conn.SetReadDeadline(time.Now()) // an error shows in the next read
}

// fail ends the connection, and all its streams with err. With gently the last output is written
// before, and the owner of the connection closes it.
func (c *Conn) fail(err error, gently bool) {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF // for a stream io.EOF means a complete body
	}
	c.mu.Lock()
	first := c.err == nil
	if first {
		c.err = err
		another := false
		for _, s := range c.streams {
			s.fail(&LostError{
				Another:   another,
				err:       err,
				notBegun:  !c.server && s.headOffset >= c.out.sent,
				announced: c.gotGoAway,
			})
			another = true
		}
		clear(c.streams)
		for _, s := range c.waiting {
			wake(&s.writer)
		}
		c.waiting = nil
		c.endIdleHandlers(len(c.idle.waiting))
		select {
		case <-c.ready:
		default:
			close(c.ready)
		}
	}
	c.mu.Unlock()
	switch gently = gently && first && c.writeRest(); {
	case c.owner == nil:
		_ = socket.Close(c.conn)
	case !gently:
		_ = c.owner.Close()
	}
}

// writeRest writes the queued output, as long as the peer accepts some. It reports whether it has
// written all.
func (c *Conn) writeRest() bool {
	c.mu.Lock()
	for c.out.writing {
		c.wait(&c.out.done, time.Time{})
	}
	rest := c.out.buf
	c.out.buf = nil
	c.mu.Unlock()
	_, err := c.out.write(rest, 0)
	return err == nil
}

// Close closes the connection immediately.
func (c *Conn) Close() error {
	c.fail(net.ErrClosed, false)
	return nil
}

// Err returns why the connection has ended; nil if it is open.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Reads returns a number that increases with each read.
func (c *Conn) Reads() uint64 { return c.reads.Load() }

// Open returns how many streams are open.
func (c *Conn) Open() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.streams)
}
