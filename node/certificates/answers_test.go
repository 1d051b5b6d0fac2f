package certificates

import (
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/meshgw/meshgw/node/settings"
)

func TestAnAuthorityCannotSendWithoutEnd(t *testing.T) {
	t.Parallel()
	for name, answer := range map[string]func(http.ResponseWriter, func([]byte) error){
		"body": func(w http.ResponseWriter, write func([]byte) error) {
			for write([]byte(strings.Repeat(`"x": "`, 10_000))) == nil {
			}
		},
		"header": func(w http.ResponseWriter, write func([]byte) error) {
			for range 1000 {
				w.Header().Add("Link", strings.Repeat("x", 1000))
			}
			_ = write([]byte("{}"))
		},
	} {
		var sent atomic.Int64
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			answer(w, func(data []byte) error {
				n, err := w.Write(data)
				sent.Add(int64(n))
				return err
			})
		}))
		server.EnableHTTP2 = true
		server.StartTLS()
		defer server.Close()
		ca := write(t, "ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})), 0o600)
		a, err := newAuthority(settings.ACME{Directory: server.URL, CA: ca}, "test", nil)
		if err != nil {
			t.Fatal(err)
		}
		key, err := newKey()
		if err != nil {
			t.Fatal(err)
		}
		text, err := encodeKey(key)
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := a.order(t.Context(), text, "a.example.com", nil); err == nil || sent.Load() > 4*maxAnswers {
			t.Errorf("%s: %v after %d bytes", name, err, sent.Load())
		}
	}
}
