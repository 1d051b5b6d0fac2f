package upstream

import (
	"sync"
	"time"

	"github.com/meshgw/meshgw/dataplane/budget"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// SmallBufferSize is how many bytes of a response are read at a time, unless the response arrives fast
// and the memory budget has room for BufferSize. It is also the size of the largest TLS record.
const SmallBufferSize = 16 << 10

// tlsCost is what a connection with TLS adds to a request: its state, and a buffer that it holds while it waits.
const tlsCost = 8<<10 + SmallBufferSize

// Sizes of the buffer into which crypto/tls reads.
const (
	smallTLSInput = 8 << 10  // up to this size, a request is not charged for the buffer
	usualTLSInput = 48 << 10 // the size once a response has arrived fast
)

// tlsInput is what an exchange has paid for the buffer into which crypto/tls reads.
type tlsInput struct {
	covered int64 // the size of the buffer, or smallTLSInput
	advance int64 // paid in advance for expected growth
}

var smallBuffers = sync.Pool{New: func() any { return new(make([]byte, SmallBufferSize)) }}

// ChargeTo makes the exchange that has just begun use large buffers only if account can pay for them.
func (c *Conn) ChargeTo(account *budget.Account) {
	c.account = account
	if c.tls != nil {
		account.Add(tlsCost)
		c.tlsInput = tlsInput{covered: smallTLSInput}
	}
}

// ExpectStream returns by how much the buffer of TLS is likely to grow during a streamed response. The
// caller pays for that in advance, so that a burst of responses is not admitted at half of their cost.
func (c *Conn) ExpectStream() int64 {
	if c.tls != nil {
		c.tlsInput.advance = max(0, usualTLSInput-c.tlsInput.covered)
	}
	return c.tlsInput.advance
}

// chargeTLSInput pays for what the buffer of TLS has grown by.
func (c *Conn) chargeTLSInput() {
	paid := &c.tlsInput
	if grown := socket.TLSInputSize(c.tls) - paid.covered; grown > 0 && c.account != nil {
		c.account.Add(max(0, grown-paid.advance))
		paid.covered += grown
		paid.advance = max(0, paid.advance-grown)
	}
}

// RefundWhileWaiting gives n bytes back to the account of ChargeTo whenever the response waits for the
// endpoint. An event stream that is silent holds no buffer.
func (c *Conn) RefundWhileWaiting(n int64) { c.refund = n }

// awaitPiece gives the empty buffer back, and waits for data.
func (c *Conn) awaitPiece() error {
	if c.received {
		c.followSpeed(time.Now())
	}
	if c.w < SmallBufferSize || c.speedometer.speed == slowBody { // the response no longer moves fast
		c.endBulk()
	}
	c.giveBuffer()
	if c.refund != 0 {
		refund := c.refund + c.tlsInput.advance
		c.account.Add(-refund)
		defer c.account.Add(refund)
	}
	return c.refill()
}

func (c *Conn) takeBuffer() {
	pool := c.buffers
	// The first read is large, so that most responses take one system call. TLS returns one record at a time anyway.
	mayBeSmall := c.account != nil && !c.isBulk
	if mayBeSmall && (c.received || c.tls != nil || c.account.IsTight()) {
		pool = &smallBuffers
	}
	c.buf = pool.Get().(*[]byte) // the pools hold nothing else
}

func (c *Conn) giveBuffer() {
	switch {
	case c.buf == nil:
	case len(*c.buf) == SmallBufferSize:
		smallBuffers.Put(c.buf)
	default:
		c.buffers.Put(c.buf)
	}
	c.buf = nil
	c.r = 0
	c.w = 0
}

// payForBulk is called after a read that has filled a small buffer, or would have.
func (c *Conn) payForBulk() {
	switch {
	case c.account == nil || c.isBulk:
	case len(*c.buf) > SmallBufferSize:
		c.account.Add(BufferSize)
		c.isBulk = true
	case c.tls == nil && c.speedometer.speed != slowBody:
		c.isBulk = c.account.TakeOptional(BufferSize)
	}
}

// endBulk gives back what payForBulk has paid.
func (c *Conn) endBulk() {
	if c.isBulk {
		c.account.Add(-BufferSize)
		c.isBulk = false
	}
}

// enlargeBuffer replaces a small buffer that cannot hold the response head, and returns the new buffer.
func (c *Conn) enlargeBuffer() []byte {
	small := c.buf
	c.buf = c.buffers.Get().(*[]byte) // the pool holds nothing else
	copy(*c.buf, *small)
	smallBuffers.Put(small)
	c.payForBulk()
	return *c.buf
}
