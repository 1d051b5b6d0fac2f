package proxy_test

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"testing"

	"golang.org/x/net/http2"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// BenchmarkHTTP2 is one request at a time over a connection of HTTP/2, to an endpoint of
// either protocol. What the endpoint of HTTP/2 allocates is in its figures, too.
func BenchmarkHTTP2(b *testing.B) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	go serveFixed(ln)
	b.Run("to HTTP1", func(b *testing.B) { benchmarkHTTP2(b, toUpstream(ln.Addr().String())) })
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	s := &http.Server{Protocols: &protocols, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") })}
	defer s.Close()
	go s.Serve(other)
	b.Run("to HTTP2", func(b *testing.B) { benchmarkHTTP2(b, overProtocol("h2c", "http://"+other.Addr().String())) })
}

func benchmarkHTTP2(b *testing.B, spec *routetable.Spec) {
	b.Helper()
	g := startGateway(b, dataplane.Config{AccessLog: dataplane.AccessLog{Off: true}}, spec)
	c, err := net.Dial("tcp", g.addr)
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	// GET / of a.test, by the static table.
	frame := []byte("\x00\x00\x0b\x01\x05\x00\x00\x00\x01\x82\x86\x84\x41\x06a.test\x00")[:9+11]
	// Settings, and a window that lasts for all responses: none is returned below.
	if _, err := io.WriteString(c, http2.ClientPreface+"\x00\x00\x00\x04\x00\x00\x00\x00\x00"+"\x00\x00\x04\x08\x00\x00\x00\x00\x00\x70\x00\x00\x00"); err != nil {
		b.Fatal(err)
	}
	in := bufio.NewReader(c)
	var head [9]byte
	b.ReportAllocs()
	for id := uint32(1); b.Loop(); id += 2 {
		binary.BigEndian.PutUint32(frame[5:], id)
		if _, err := c.Write(frame); err != nil {
			b.Fatal(err)
		}
		for head[3] > 1 || head[4]&1 == 0 || binary.BigEndian.Uint32(head[5:]) != id {
			if _, err := io.ReadFull(in, head[:]); err != nil {
				b.Fatal(err)
			}
			if _, err := in.Discard(int(head[0])<<16 | int(head[1])<<8 | int(head[2])); err != nil {
				b.Fatal(err)
			}
		}
		if id > 1<<30 {
			b.Fatal("too many requests for one connection")
		}
	}
}
