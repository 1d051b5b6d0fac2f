package upstream

import (
	"net"
	"sync"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/poll"
)

// A request over a connection that the endpoint has reset is known not to have been begun.
func TestARequestThatWasNotWrittenIsKnown(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	buffers := &sync.Pool{New: func() any { return new(make([]byte, BufferSize)) }}
	for _, reset := range []bool{true, false} {
		raw, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		far, err := ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		c, err := NewConn(raw, time.Now().Add(time.Hour), new(Registry))
		if err != nil {
			t.Fatal(err)
		}
		if reset {
			_ = far.(*net.TCPConn).SetLinger(0)
			far.Close()
			poll.Until(t, "the reset has come", func() bool { return !c.isIdle() })
		} else {
			go func() {
				_, _ = far.Read(make([]byte, 1))
				far.Close()
			}()
		}
		c.Begin(buffers)
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		a := NewResponse(c, 0, new(ResponseMemory))
		if err = c.WriteRequest([]byte("GET / HTTP/1.1\r\n\r\n")); err == nil {
			err = a.ReadHead(false)
		}
		if err == nil || c.Wrote() == reset {
			t.Errorf("reset %v: wrote %v, %v", reset, c.Wrote(), err)
		}
		c.End()
		c.Close()
		far.Close()
	}
}
