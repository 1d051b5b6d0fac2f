package dataplane

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/protocol/http2"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// h1WithheldBody is the forward.WithheldBody of HTTP/1.1.
type h1WithheldBody struct {
	*h1Body
	continueSent bool
}

// Read implements io.Reader.
func (b *h1WithheldBody) Read(p []byte) (int, error) {
	if err := b.SendContinue(); err != nil {
		return 0, err
	}
	return b.h1Body.Read(p)
}

// SendContinue implements forward.ContinueSender.
func (b *h1WithheldBody) SendContinue() error {
	if b.continueSent {
		return nil
	}
	b.continueSent = true
	return b.h1.conn.send([]byte("HTTP/1.1 100 Continue\r\n\r\n"))
}

// AwaitBody implements forward.WithheldBody.
func (b *h1WithheldBody) AwaitBody(d time.Duration) bool {
	f := b.h1
	if b.SendContinue() != nil || !f.conn.extendRead(time.Now().Add(d)) {
		return false
	}
	defer f.conn.clearWaiting()
	_, err := f.in.Peek(1)
	return err == nil
}

// HasArrived implements forward.WithheldBody.
func (b *h1WithheldBody) HasArrived() bool { return b.h1.in.Buffered() > 0 }

// WithheldBody implements exchange.HTTPDownstream.
func (f *downstreamH1) WithheldBody() exchange.WithheldBody {
	if f.x.Length == message.Chunked {
		f.chunks.reset(f.in)
	}
	f.conn.inMessage.Store(true)
	return &h1WithheldBody{h1Body: &f.body}
}

// WithheldBody implements exchange.HTTPDownstream.
func (f *downstreamH2) WithheldBody() exchange.WithheldBody { return &f.body }

// SendContinue implements forward.ContinueSender.
func (b *h2Body) SendContinue() error {
	f := b.h2
	if !f.expectsContinue {
		return nil
	}
	f.expectsContinue = false
	return f.stream.SendHead(http2.AppendStatus(nil, 100), false, false)
}

// AwaitBody implements forward.WithheldBody.
func (b *h2Body) AwaitBody(d time.Duration) bool {
	_ = b.SendContinue() // an error shows when the body is read
	b.h2.stream.AwaitBody(d)
	return b.HasArrived()
}

// HasArrived implements forward.WithheldBody.
func (b *h2Body) HasArrived() bool {
	n, all := b.h2.stream.Waiting()
	return n > 0 || all
}
