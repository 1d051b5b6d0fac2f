package socket_test

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"testing"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/test/pki"
)

// held keeps what is written to it while on is set.
type held struct {
	net.Conn
	written bytes.Buffer
	on      bool
}

func (h *held) Write(p []byte) (int, error) {
	if h.on {
		return h.written.Write(p)
	}
	return h.Conn.Write(p)
}

func TestIsIdleSeesWhatArrivedBehindAResponse(t *testing.T) {
	certificate := pki.ForHosts(t).Pair()
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, c := range []struct {
			name    string
			arrived int // bytes of another record that arrive with the response
			closed  bool
			idle    bool
		}{
			{name: "nothing", idle: true},
			{name: "a record", arrived: 1000},
			{name: "a part of a record", arrived: 10},
			{name: "a part of a record's head", arrived: 2},
			{name: "the end", closed: true},
		} {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			far := make(chan *held, 1)
			go func() {
				raw, err := ln.Accept()
				if err != nil {
					close(far)
					return
				}
				h := &held{Conn: raw}
				s := tls.Server(h, &tls.Config{Certificates: []tls.Certificate{certificate}, MaxVersion: version})
				if s.Handshake() == nil {
					h.on = true
					_, _ = io.WriteString(s, "response")
					response := h.written.Len()
					_, _ = io.WriteString(s, "more")
					_, _ = raw.Write(h.written.Bytes()[:min(response+c.arrived, h.written.Len())])
					h.on = false
					if c.closed {
						_ = s.CloseWrite()
					}
				}
				far <- h
			}()
			raw, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			near := socket.TLSClient(raw, &tls.Config{InsecureSkipVerify: true}, nil) // it signs itself
			if _, err := io.ReadFull(near, make([]byte, len("response"))); err != nil {
				t.Fatal(err)
			}
			h := <-far
			for range 2 { // to look changes nothing
				if got := socket.IsTLSIdle(near); got != c.idle {
					t.Errorf("TLS %x, behind the response %s: idle %v", version, c.name, got)
				}
			}
			if c.idle {
				if _, err := io.WriteString(near, "x"); err != nil {
					t.Errorf("the connection cannot be used any more: %v", err)
				}
			}
			_, _ = near.Close(), h.Close()
			ln.Close()
		}
	}
}
