package transport

import (
	"bytes"
	"io"
	"net"
	"testing"
)

func TestOnlyCurrentEncryptionReachesMemberlist(t *testing.T) {
	encrypted := append([]byte{1}, make([]byte, 60)...)
	for name, tt := range map[string]struct {
		packet []byte
		want   bool
	}{
		"an encrypted packet":        {encrypted, true},
		"version 0, which can panic": {append([]byte{0}, encrypted[1:]...), false},
		"not encrypted":              {append([]byte{8}, encrypted[1:]...), false},
		"with a label":               {append([]byte{244}, encrypted[1:]...), false},
		"too short to hold anything": {encrypted[:encryptionOverhead], false},
		"nothing":                    {nil, false},
	} {
		if got := isEncrypted(tt.packet); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestOnlyEncryptedStreamsReachMemberlist(t *testing.T) {
	body := bytes.Repeat([]byte("x"), 100)
	for name, tt := range map[string]struct {
		sent []byte
		want bool
	}{
		"an encrypted state":                {append([]byte{10, 0, 0, 0, 100, 1}, body...), true},
		"version 0, which can panic":        {append([]byte{10, 0, 0, 0, 100, 0}, body...), false},
		"an empty message, which can panic": {append([]byte{10, 0, 0, 0, encryptionOverhead, 1}, body...), false},
		"not encrypted":                     {append([]byte{6}, body...), false},
	} {
		a, b := net.Pipe()
		go func() {
			_, _ = a.Write(tt.sent)
			_ = a.Close()
		}()
		counted := 0
		c := &encryptedConn{Conn: b, onReject: func(string, string) { counted++ }}
		got, err := io.ReadAll(c)
		_ = b.Close()
		if ok := err == nil && bytes.Equal(got, tt.sent); ok != tt.want || counted > 0 == tt.want {
			t.Errorf("%s: read %d bytes of %d, %v; counted %d", name, len(got), len(tt.sent), err, counted)
		}
	}
}

// fromIP is a connection from an address.
type fromIP struct {
	net.Conn
	ip string
}

func (c fromIP) RemoteAddr() net.Addr     { return &net.TCPAddr{IP: net.ParseIP(c.ip), Port: 1} }
func (fromIP) Close() error               { return nil }
func (fromIP) Read(b []byte) (int, error) { return len(b), nil }

func TestIncomingStreamsAreLimited(t *testing.T) {
	v := inboundStreams{onReject: func(string, string) {}}
	var open []*inboundStream
	for range 3 * maxStreams {
		if c := v.admit(fromIP{ip: "192.0.2.1"}); c != nil {
			open = append(open, c)
		}
	}
	if len(open) != maxStreamsPerIP {
		t.Errorf("one address has %d open, want %d", len(open), maxStreamsPerIP)
	}
	other := v.admit(fromIP{ip: "192.0.2.2"})
	if other == nil {
		t.Fatal("another address is kept out by it")
	}
	s := &memberlistStream{inboundStream: other}
	buf := make([]byte, 1<<20)
	read := 0
	for {
		n, err := s.Read(buf)
		if err != nil {
			break
		}
		read += n
		if read > 2*maxUnauthenticated {
			t.Fatal("a state without end is read on and on")
		}
	}
	for _, c := range append(open, other) {
		_, _ = c.Close(), c.Close()
	}
	if v.open != 0 || v.bytes != 0 || len(v.perIP) != 0 {
		t.Errorf("all closed, and %d open, %d bytes held, %v", v.open, v.bytes, v.perIP)
	}
}
