package exchange

import (
	"strconv"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
)

// MaxMirrorBody is the size of the largest request body that is mirrored, in bytes.
const MaxMirrorBody = 64 << 10

// MirrorCopy is a copy of a request for a mirror. It owns its bytes.
type MirrorCopy struct {
	Upstream *live.Upstream
	Endpoint *endpoint.Endpoint
	IsHead   bool
	Chunked  bool
	Head     []byte // followed by a small body
	Body     []byte // the part of a streamed body that has arrived
	TooLarge bool
	Cost     int64       // bytes of the memory budget that the copy holds, also after its request has ended
	Next     *MirrorCopy // the copy for another mirror, or nil; it gets its Body when that is complete
}

// Add adds a piece of the body, up to MaxMirrorBody bytes in all.
func (m *MirrorCopy) Add(piece []byte) {
	switch {
	case m == nil || m.TooLarge:
	case len(m.Body)+len(piece) > MaxMirrorBody:
		m.TooLarge = true
		m.Body = nil
	default:
		m.Body = append(m.Body, piece...)
	}
}

// SetEndpoint moves the copy to endpoint e.
func (m *MirrorCopy) SetEndpoint(e *endpoint.Endpoint) {
	now := time.Now()
	m.Endpoint.State.End(now, failover.Outcome{Kind: failover.Canceled})
	e.State.Begin(now)
	m.Endpoint = e
}

// Request returns the request with its body.
func (m *MirrorCopy) Request() []byte {
	text := m.Head
	if !m.Chunked {
		return append(text, m.Body...)
	}
	text = append(strconv.AppendInt(text, int64(len(m.Body)), 16), "\r\n"...)
	text = append(append(text, m.Body...), "\r\n"...)
	if len(m.Body) > 0 {
		text = append(text, "0\r\n\r\n"...)
	}
	return text
}
