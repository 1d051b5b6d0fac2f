package bulk

import (
	"net"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
)

// The least and the most that a Pipe takes, in bytes. Less is cheaper to copy.
const (
	minSplice = 16 << 10
	maxSplice = 1 << 20
)

// Pipe holds data on its way from one socket to another, so that the data is not copied through the process.
//
// Package net can splice too, but it loses the data in its pipe when a write deadline passes. A Pipe keeps the
// data, so the caller can extend the deadline and continue.
type Pipe struct {
	Len  int // bytes that the pipe has taken
	Sent int // bytes of Len that Flush has sent

	kernel *kernelPipe
	to     *socket.Conn
	memory Memory
	cost   int64
}

// Splice takes up to most bytes that have arrived at from, as far as the connection to has room for them. It does
// not wait. If it returns true, the caller must call Flush and then Release.
//
// Splice returns false unless both connections are TCP connections without TLS on Linux. It also returns false if
// little has arrived, if the memory budget has no room, if no pipe is free, or after an error. The caller then continues
// with an ordinary read, which may report a reset as io.EOF. The length of the input must therefore be known.
func Splice(to, from net.Conn, most int64, memory Memory) (Pipe, bool) {
	receiver, toIsPlain := to.(*socket.Conn)
	_, fromIsPlain := from.(*socket.Conn)
	if !toIsPlain || !fromIsPlain || most < minSplice {
		return Pipe{}, false
	}
	p := Pipe{to: receiver, memory: memory, cost: min(most, maxSplice, int64(unread(socket.Raw(from))))}
	if p.cost < minSplice {
		return Pipe{}, false
	}
	p.cost = min(p.cost, int64(receiver.BulkRoom()))
	if p.cost < minSplice || !memory.TakeOptional(p.cost) {
		return Pipe{}, false
	}
	p.kernel = takeKernelPipe()
	if p.kernel != nil {
		p.Len = p.kernel.fill(socket.Raw(from), int(p.cost))
	}
	if p.Len == 0 {
		p.Release()
		return Pipe{}, false
	}
	return p, true
}

// Flush sends the data, and waits for room until the write deadline. It may be called again after a timeout.
func (p *Pipe) Flush() error {
	began := time.Now()
	n, err := p.kernel.drain(socket.Raw(p.to), p.Len-p.Sent)
	p.to.RecordWrite(n, time.Since(began))
	p.Sent += n
	return err
}

// Release gives the pipe back. Data that was not sent is dropped.
func (p *Pipe) Release() {
	if p.kernel != nil {
		p.kernel.release(p.Sent == p.Len)
	}
	p.memory.Add(-p.cost)
}
