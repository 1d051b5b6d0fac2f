package proxy_test

import (
	"encoding/base64"
	"encoding/binary"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane"
)

// Web pages call gRPC services by gRPC-Web, in either form. What the service is sent, and what it answers, is gRPC.
func TestWebPagesCallGRPCServices(t *testing.T) {
	message := func(flag byte, text string) string {
		return string(binary.BigEndian.AppendUint32([]byte{flag}, uint32(len(text)))) + text
	}
	spec := startHTTP2Upstream(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.Header.Get("Content-Type") != "application/grpc+proto" || r.Header.Get("Te") != "trailers" {
			t.Errorf("the service got %v", r.Header)
		}
		w.Header().Set("Content-Type", "application/grpc+proto")
		if r.URL.Path == "/refused" {
			w.Header().Set("Grpc-Status", "7")
			return
		}
		w.(http.Flusher).Flush()
		w.Write(body)
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	})
	g := startGateway(t, dataplane.Config{}, spec)
	encode := func(parts ...string) (text string) {
		for _, part := range parts {
			text += base64.StdEncoding.EncodeToString([]byte(part))
		}
		return text
	}
	for name, request := range map[string]string{"small": message(0, "hello"), "streamed": message(0, strings.Repeat("hello", 10_000))} {
		for kind, body := range map[string]string{
			"application/grpc-web+proto":      request,
			"application/grpc-web-text+proto": encode(request[:7], request[7:]),
		} {
			for _, protocol := range bothProtocols() {
				ask := func(path string) (Answer, string) {
					req, _ := http.NewRequest(http.MethodPost, "http://"+g.addr+path, strings.NewReader(body))
					req.Header.Set("Content-Type", kind)
					return clientOf(t, protocol).do(req)
				}
				a, got := ask("/echo")
				if strings.Contains(kind, "text") {
					got = decodeParts(t, got)
				}
				if want := request + message(0x80, "grpc-status: 0\r\n"); a.StatusCode != 200 || a.Header.Get("Content-Type") != kind || !strings.EqualFold(got, want) {
					t.Errorf("%s %s over %s: %d, %v, %d bytes: %.80q", name, kind, protocol, a.StatusCode, a.Header, len(got), got)
				}
				if a, _ := ask("/refused"); a.Header.Get("Grpc-Status") != "7" || a.Header.Get("Content-Type") != kind {
					t.Errorf("refused over %s: %d, %v", protocol, a.StatusCode, a.Header)
				}
			}
		}
	}
}

// decodeParts decodes base64 that may have padding in the middle.
func decodeParts(t *testing.T, text string) string {
	t.Helper()
	var all []byte
	for ; len(text) >= 4; text = text[4:] {
		var err error
		if all, err = base64.StdEncoding.AppendDecode(all, []byte(text[:4])); err != nil {
			t.Fatal(err)
		}
	}
	return string(all)
}
