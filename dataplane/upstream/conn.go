package upstream

import (
	"bytes"
	"crypto/tls"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// Limits of a connection.
const (
	BufferSize   = 68 << 10         // bytes of a response that are read at a time: as much as fast networks deliver, and at least a whole head
	maxHead      = 64 << 10         // bytes of a response head
	MaxIdle      = 20 * time.Second // connections that have been idle for longer are closed
	connLifetime = 5 * time.Minute  // plus up to a tenth, so that connections are not all replaced at once
)

// Conn is an HTTP/1.1 connection to an endpoint. It serves one exchange at a time, and
// holds a buffer only while there is something in it.
type Conn struct {
	net.Conn
	registry  *Registry
	raw       syscall.RawConn // nil unless the connection is plain TCP
	tls       *tls.Conn       // nil without TLS
	expires   time.Time
	idleSince time.Time
	maxIdle   time.Duration // MaxIdle, or less if the endpoint closes idle connections earlier
	wasIdle   bool          // the connection was idle before this exchange
	unchecked bool          // has been idle, and was not checked by isIdle since

	unread      int // the size of the receive buffer; zero if the kernel chooses it
	speedometer speedometer

	reading, writing deadline
	noted            notedTimeout
	request          pendingRequest // see Canceler

	account  *budget.Account // pays for a large buffer; if nil, all buffers are large
	isBulk   bool            // account has paid
	refund   int64           // see RefundWhileWaiting
	tlsInput tlsInput
	boosted  *socket.Conn // the client of a boosted download, else nil
	buffers  *sync.Pool   // holds *[]byte with BufferSize bytes
	buf      *[]byte      // nil if nothing is buffered
	r, w     int          // (*buf)[r:w] was read from the network, but not taken yet
	received bool         // a byte has arrived in this exchange

	wrote         bool                  // a part of the request may have been written
	outgoing      []byte                // request to be written by the first read
	writeThenRead func(fd uintptr) bool // callback: writes outgoing, or reads into a buffer from the pool
	readBytes     int                   // bytes read by writeThenRead
	ioErr         error
}

// NewConn returns a connection over c that may be reused until expires. It is
// registered until it is closed. If the registry was aborted, NewConn closes c and
// returns an error.
func NewConn(c net.Conn, expires time.Time, registry *Registry) (*Conn, error) {
	return newSizedConn(c, expires, registry, smallUnread)
}

// NewTCPConn is NewConn for a TCP route. It saves the system calls that would enlarge the socket for the relay.
func NewTCPConn(c net.Conn, registry *Registry) (*Conn, error) {
	return newSizedConn(c, time.Time{}, registry, usualUnread)
}

func newSizedConn(c net.Conn, expires time.Time, registry *Registry, unread int) (*Conn, error) {
	uc, err := NewCheckConn(c, registry)
	if err != nil {
		return nil, err
	}
	uc.expires = expires
	uc.limitUnread(unread)
	return uc, nil
}

// NewCheckConn is NewConn for a single small exchange. It saves the system calls that size the socket for downloads.
func NewCheckConn(c net.Conn, registry *Registry) (*Conn, error) {
	uc := &Conn{Conn: c, registry: registry, maxIdle: MaxIdle}
	if !registry.add(uc, c) {
		return nil, errors.Join(net.ErrClosed, c.Close())
	}
	uc.tls, _ = c.(*tls.Conn)
	uc.raw = socket.Raw(c)
	uc.writeThenRead = func(fd uintptr) bool {
		if len(uc.outgoing) > 0 {
			// The response cannot be there yet, so wait for it without trying to read
			// first, which saves a system call. The poller was armed before the write,
			// so the response is not missed.
			return !uc.writeOut(int(fd))
		}
		uc.takeBuffer()
		uc.readBytes, uc.ioErr = socket.TryRead(int(fd), *uc.buf)
		if uc.readBytes == 0 {
			uc.giveBuffer()
		}
		return uc.ioErr != syscall.EAGAIN //nolint:errorlint // TryRead returns it bare
	}
	return uc, nil
}

// writeOut writes as much of outgoing as the socket accepts, and reports whether that
// was everything.
func (c *Conn) writeOut(fd int) bool {
	c.readBytes = 0
	if c.unchecked {
		c.unchecked = false
		if !socket.IsIdle(fd) {
			c.ioErr = errNotIdle
			return false
		}
	}
	n, err := socket.TryWrite(fd, &[3][]byte{c.outgoing})
	c.outgoing = c.outgoing[n:]
	c.wrote = c.wrote || n > 0
	c.ioErr = nil
	if err != nil && err != syscall.EAGAIN { //nolint:errorlint // TryWrite returns it bare
		c.ioErr = err
	}
	return err == nil && len(c.outgoing) == 0
}

// SetReadDeadline sets the deadline for reads, including one in progress.
func (c *Conn) SetReadDeadline(by time.Time) error {
	return c.reading.move(by, 0, c.Conn.SetReadDeadline)
}

// SetReadTimeout is SetReadDeadline for a time after from; no deadline if after is 0.
func (c *Conn) SetReadTimeout(from time.Time, after time.Duration) error {
	if after <= 0 {
		from = time.Time{}
	}
	return c.reading.move(from, after, c.Conn.SetReadDeadline)
}

// notedTimeout is a timeout for writing that the next Write will set. Most requests are written
// without one, since the socket accepts them at once.
type notedTimeout struct {
	from  time.Time
	after time.Duration
	isSet bool
}

// SetWriteDeadline sets the deadline for writes, including one in progress.
func (c *Conn) SetWriteDeadline(by time.Time) error { return c.setWriteDeadline(by, 0) }

// RenewWriteTimeout lets writes take until after has passed from now. Zero means no deadline.
func (c *Conn) RenewWriteTimeout(after time.Duration) error {
	if after <= 0 {
		return c.SetWriteDeadline(time.Time{})
	}
	return c.setWriteDeadline(time.Now(), after)
}

// SetWriteTimeout sets the deadline for writes that begin later, to a time after from; none if after is
// 0.
func (c *Conn) SetWriteTimeout(from time.Time, after time.Duration) error {
	if after <= 0 {
		from = time.Time{}
	}
	if c.raw != nil {
		c.noted = notedTimeout{from, after, true}
		return nil
	}
	return c.setWriteDeadline(from, after)
}

func (c *Conn) setWriteDeadline(from time.Time, after time.Duration) error {
	if c.noted.isSet { // never during a Write, which has taken it
		c.noted.isSet = false
	}
	switch {
	case c.raw != nil:
		return c.writing.move(from, after, c.Conn.SetWriteDeadline)
	case !from.IsZero():
		from = from.Add(after)
	}
	// deadline.move does not work here, because a TLS connection is unusable once its deadline has passed.
	return c.Conn.SetWriteDeadline(from)
}

// SetDeadline sets both deadlines.
func (c *Conn) SetDeadline(by time.Time) error {
	if err := c.SetReadDeadline(by); err != nil {
		return err
	}
	return c.SetWriteDeadline(by)
}

// Read reads until the deadline.
func (c *Conn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if c.tls != nil {
			c.chargeTLSInput()
		}
		if err == nil || n > 0 || !c.deadlineMoved(err) {
			return n, err
		}
	}
}

// deadlineMoved reports whether err is due to a deadline that has been moved to a later
// time since.
func (c *Conn) deadlineMoved(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) &&
		c.reading.extend(time.Now(), c.registry.pauses(), c.Conn.SetReadDeadline)
}

// Write writes until the deadline. The first one after the connection was idle writes nothing and
// fails if the endpoint has closed it, or has sent something, which would be taken for the response.
func (c *Conn) Write(p []byte) (int, error) {
	if c.unchecked {
		c.unchecked = false
		if !c.isIdle() {
			return 0, errNotIdle
		}
	}
	if c.noted.isSet {
		if err := c.setWriteDeadline(c.noted.from, c.noted.after); err != nil {
			return 0, err
		}
	}
	for written := 0; ; {
		n, err := c.Conn.Write(p[written:])
		written += n
		c.wrote = c.wrote || n > 0
		if err == nil || !c.writeDeadlineMoved(err) {
			return written, err
		}
	}
}

// writeDeadlineMoved is deadlineMoved for the error of a write.
func (c *Conn) writeDeadlineMoved(err error) bool {
	return c.raw != nil &&
		errors.Is(err, os.ErrDeadlineExceeded) &&
		c.writing.extend(time.Now(), c.registry.pauses(), c.Conn.SetWriteDeadline)
}

// Close closes the connection.
func (c *Conn) Close() error {
	c.registry.remove(c)
	return c.Conn.Close()
}

var errNotIdle = errors.New("the endpoint has closed the idle connection, or sent something unasked")

// isIdle reports whether the connection is open and nothing has arrived.
func (c *Conn) isIdle() (idle bool) {
	switch {
	case c.tls != nil:
		return socket.IsTLSIdle(c.tls)
	case c.raw == nil:
		return true
	}
	err := c.raw.Control(func(fd uintptr) { idle = socket.IsIdle(int(fd)) })
	return idle && err == nil
}

// Expired reports whether an idle connection is too old for another request, or has been idle for
// too long. Whether it is still open is found out when the request is written.
func (c *Conn) Expired(now time.Time) bool {
	return now.After(c.expires) || now.Sub(c.idleSince) > c.maxIdle
}

// MarkIdle says that the connection is idle from now on.
func (c *Conn) MarkIdle(now time.Time) {
	c.idleSince = now
	c.wasIdle = true
	c.unchecked = true
	c.endBulk()
	if c.unread == smallUnread && !c.registry.isTight() {
		c.limitUnread(usualUnread)
	}
	// These fields would keep the last exchange and its buffers in memory.
	c.account = nil
	c.outgoing = nil
}

// Lifetime returns how long a connection that is opened at now may be reused.
func Lifetime(now time.Time) time.Time {
	return now.Add(connLifetime + rand.N(connLifetime/10))
}

// ClosedWhileIdle reports, after an exchange has failed, whether the endpoint had
// probably closed the connection before: it had been idle, and nothing was received in
// this exchange.
func (c *Conn) ClosedWhileIdle() bool { return c.wasIdle && !c.received }

// IsForgotten reports whether nothing that is sent arrives at the endpoint any more.
func (c *Conn) IsForgotten() bool { return socket.IsForgotten(socket.Raw(socket.Unwrap(c.Conn))) }

// DropUnsent keeps an unanswered request from arriving after the connection is closed, in case the network recovers.
func (c *Conn) DropUnsent() {
	if !c.received {
		socket.DropUnsent(socket.Raw(socket.Unwrap(c.Conn)))
	}
}

// SocketMemory returns how many bytes the kernel holds for the connection.
func (c *Conn) SocketMemory() int64 { return socket.Memory(socket.Raw(socket.Unwrap(c.Conn))) }

// Wrote reports whether the endpoint may have received a part of the request.
func (c *Conn) Wrote() bool { return c.wrote }

// Begin prepares the connection for an exchange.
func (c *Conn) Begin(buffers *sync.Pool) {
	c.buffers = buffers
	c.outgoing = nil
	c.wrote = false
	c.r = 0
	c.w = 0
	c.received = false
	c.account = nil
	c.isBulk = false
	c.refund = 0
	c.speedometer = speedometer{}
}

// End gives the buffer back after an exchange.
func (c *Conn) End() {
	c.giveBuffer()
	c.endBulk()
	c.endBoost()
}

func (c *Conn) buffered() int { return c.w - c.r }

// Buffered returns the bytes that were read from the network but not taken. They are
// valid until the next read.
func (c *Conn) Buffered() []byte {
	if c.buf == nil {
		return nil
	}
	return (*c.buf)[c.r:c.w]
}

// take returns the next n buffered bytes. They are valid until the next fill.
func (c *Conn) take(n int) []byte {
	b := (*c.buf)[c.r : c.r+n]
	c.r += n
	return b
}

// fill waits for data and adds it to the buffer.
func (c *Conn) fill() error {
	if c.r == c.w {
		return c.awaitPiece()
	}
	buf := *c.buf
	if c.w == len(buf) {
		switch {
		case c.r > 0:
			c.w = copy(buf, buf[c.r:c.w])
			c.r = 0
		case len(buf) == SmallBufferSize:
			buf = c.enlargeBuffer()
		default:
			return message.ErrHeadTooLarge
		}
	}
	n, err := c.Read(buf[c.w:])
	return c.filled(n, err)
}

// refill waits for data without holding a buffer.
func (c *Conn) refill() error {
	if c.raw == nil {
		c.takeBuffer()
		n, err := c.Read(*c.buf)
		return c.filled(n, err)
	}
	for {
		err := c.raw.Read(c.writeThenRead)
		switch {
		case err == nil && c.ioErr == nil && c.readBytes == 0: // the socket did not accept the whole request at once
			if _, err := c.Write(c.outgoing); err != nil {
				return err
			}
			c.outgoing = nil
		case err == nil:
			return c.filled(c.readBytes, c.ioErr)
		case !c.deadlineMoved(err):
			return err
		}
	}
}

func (c *Conn) filled(n int, err error) error {
	c.w += n
	if n == 0 {
		return err
	}
	c.received = true
	c.speedometer.bytes += int64(n)
	if n >= SmallBufferSize {
		c.payForBulk()
	}
	return nil
}

// WriteRequest writes a whole request. On a plain TCP connection it is written by the
// first read, so b must not be changed before that.
func (c *Conn) WriteRequest(b []byte) error {
	if c.raw != nil {
		c.outgoing = b
		return nil
	}
	_, err := c.Write(b)
	return err
}

// readHead returns the response head, including the empty line at its end.
func (c *Conn) readHead() ([]byte, error) {
	for end, whole := 0, false; ; {
		view := c.Buffered()
		if other := detectMismatch(view, false); other != nil {
			return nil, other
		}
		if end, whole = endOfHead(view, end); whole {
			return c.take(end), nil
		}
		if len(view) > maxHead {
			return nil, message.ErrHeadTooLarge
		}
		if err := c.fill(); err != nil {
			return nil, err
		}
	}
}

// endOfHead looks for the empty line that ends a head, and returns the end of that line. If it has
// not arrived yet, it returns where to look on. Lines may end in LF alone.
func endOfHead(b []byte, from int) (end int, whole bool) {
	for {
		next := bytes.IndexByte(b[from:], '\n')
		if next < 0 {
			return from, false
		}
		from += next
		switch after := b[from+1:]; {
		case len(after) == 0 || (len(after) == 1 && after[0] == '\r'):
			return from, false
		case after[0] == '\n':
			return from + 2, true
		case after[0] == '\r' && after[1] == '\n':
			return from + 3, true
		}
		from++
	}
}
