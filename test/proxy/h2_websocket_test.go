package proxy_test

import (
	"bufio"
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

// startSwitching starts an endpoint that speaks HTTP/1.1 and HTTP/2, and switches to
// WebSocket by HTTP/1.1 alone. It echoes then.
func startSwitching(t *testing.T, secure bool) (url string, trust *routetable.UpstreamTLS) {
	t.Helper()
	up := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Upgrade") != "websocket" {
			fmt.Fprint(w, r.Proto)
			return
		}
		c, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer c.Close()
		fmt.Fprint(c, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		_, _ = io.Copy(c, c)
	}))
	t.Cleanup(up.Close)
	if secure {
		up.EnableHTTP2 = true
		up.StartTLS()
		file := filepath.Join(t.TempDir(), "up.crt")
		if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: up.Certificate().Raw}), 0o600); err != nil {
			t.Fatal(err)
		}
		return up.URL, &routetable.UpstreamTLS{CA: file, ServerName: "example.com"}
	}
	up.Config.Protocols = new(http.Protocols)
	up.Config.Protocols.SetHTTP1(true)
	up.Config.Protocols.SetUnencryptedHTTP2(true)
	up.Start()
	return up.URL, nil
}

// extendedEcho is an endpoint that takes extended CONNECTs, and echoes. Like HAProxy, it sends a
// Sec-WebSocket-Accept header, although HTTP/2 has no use for it.
func extendedEcho(c net.Conn) {
	if _, err := io.ReadFull(c, make([]byte, len(http2.ClientPreface))); err != nil {
		return
	}
	p := &h2Conn{Framer: http2.NewFramer(c, c), c: c}
	p.coder = hpack.NewEncoder(&p.text)
	p.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	err := p.WriteSettings(http2.Setting{ID: http2.SettingEnableConnectProtocol, Val: 1})
	for err == nil {
		var f http2.Frame
		if f, err = p.ReadFrame(); err != nil {
			return
		}
		switch f := f.(type) {
		case *http2.SettingsFrame:
			if !f.IsAck() {
				err = p.WriteSettingsAck()
			}
		case *http2.MetaHeadersFrame:
			status := "200"
			if f.PseudoValue("method") != "CONNECT" || f.PseudoValue("protocol") != "websocket" || f.PseudoValue("path") != "/chat" {
				status = "400"
			}
			err = p.head(f.StreamID, false, ":status", status, "sec-websocket-protocol", "chat", "sec-websocket-accept", "for-another-key")
		case *http2.DataFrame:
			err = p.WriteData(f.StreamID, f.StreamEnded(), bytes.Clone(f.Data()))
		}
	}
}

// A service has gRPC and WebSocket on one port: both reach it.
func TestWebSocketReachesEndpointsThatSpeakHTTP2(t *testing.T) {
	t.Parallel()
	for protocol, want := range map[string]string{"h2c": "", "h2": "", "h2c, by an extended CONNECT": "sec-websocket-accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo="} {
		t.Run(protocol, func(t *testing.T) {
			url, trust := "http://"+serveConns(t, extendedEcho), (*routetable.UpstreamTLS)(nil)
			if want == "" {
				url, trust = startSwitching(t, protocol == "h2")
			}
			spec := overProtocol(protocol[:min(len(protocol), 3)], url)
			spec.Upstreams[0].TLS = trust
			g := startGateway(t, dataplane.Config{}, spec)
			c := g.dial(t).send("GET /chat HTTP/1.1\r\nHost: a.test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" +
				"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
			head, err := readHead(c.r)
			if err != nil || !strings.HasPrefix(head, "HTTP/1.1 101 ") || !strings.Contains(strings.ToLower(head), strings.ToLower(want)) {
				t.Fatalf("%v %q", err, head)
			}
			if strings.Count(strings.ToLower(head), "sec-websocket-accept:") > 1 {
				t.Errorf("the client got more than one Sec-WebSocket-Accept header: %q", head)
			}
			for _, text := range []string{"hello", strings.Repeat("x", 50_000)} { // no more than any window has
				go io.WriteString(c.Conn, text)
				got := make([]byte, len(text))
				if _, err := io.ReadFull(c.r, got); err != nil || string(got) != text {
					t.Fatalf("%d bytes: %v", len(text), err)
				}
			}
			if err := c.Conn.(*net.TCPConn).CloseWrite(); err != nil {
				t.Fatal(err)
			}
			if rest, err := bufio.NewReader(c.r).ReadString(0); rest != "" || err != io.EOF {
				t.Errorf("behind the end: %q %v", rest, err)
			}
			if want != "" {
				return
			}
			if _, body := overHTTP2(t).ask("GET", "http://"+g.addr+"/", nil); body != "HTTP/2.0" {
				t.Errorf("other requests arrive by %q", body)
			}
		})
	}
}
