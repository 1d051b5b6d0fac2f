package tracing_test

import (
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	collect "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/meshgw/meshgw/internal/telemetry/tracing"
	"github.com/meshgw/meshgw/test/collector"
)

// overGRPC returns a handler for the gRPC calls to c.
func overGRPC(c *collector.Collector) http.Handler {
	s := grpc.NewServer()
	collect.RegisterTraceServiceServer(s, c)
	return s
}

func TestACollectorWithTLSAndAPassword(t *testing.T) {
	for _, compression := range []string{"", "gzip", "none"} {
		for _, scheme := range []string{"https", "grpcs"} {
			t.Run(scheme+" compression "+compression, func(t *testing.T) {
				c := &collector.Collector{}
				handler := map[string]http.Handler{"https": c, "grpcs": overGRPC(c)}[scheme]
				var password atomic.Value
				server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					password.Store(r.Header.Get("authorization"))
					handler.ServeHTTP(w, r)
				}))
				server.EnableHTTP2 = true
				server.StartTLS()
				defer server.Close()
				authority := filepath.Join(t.TempDir(), "ca.pem")
				if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
					t.Fatal(err)
				}
				t.Setenv("OTEL_EXPORTER_OTLP_CERTIFICATE", authority)
				t.Setenv("OTEL_EXPORTER_OTLP_HEADERS", "x-other=1,authorization=Basic%20hunter2")
				t.Setenv("OTEL_EXPORTER_OTLP_TRACES_COMPRESSION", compression)
				e, log, stop := start(t, strings.Replace(server.URL, "https", scheme, 1))
				e.Add(request())
				stop()
				if got := e.Stats(); got != (tracing.Stats{Exported: 3}) || len(c.Spans()) != 3 {
					t.Errorf("counted %+v: %s", got, log)
				}
				if got := password.Load(); got != "Basic hunter2" {
					t.Errorf("authorization is %q", got)
				}
			})
		}
	}
}

func TestABusyCollectorIsAskedAgain(t *testing.T) {
	var asked atomic.Int32
	c := &collector.Collector{Answer: func(int) (*collect.ExportTracePartialSuccess, error) {
		if asked.Add(1) == 1 {
			return nil, status.Error(codes.Unavailable, "busy")
		}
		return nil, nil
	}}
	busy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := c.Answer(0); err != nil {
			http.Error(w, "busy", http.StatusServiceUnavailable)
		}
	}))
	defer busy.Close()
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	for _, url := range []string{serveGRPC(t, c), busy.URL} {
		asked.Store(0)
		e, log, stop := start(t, url)
		e.Add(request())
		for e.Stats() == (tracing.Stats{}) { // the end would cut the pause short
			time.Sleep(10 * time.Millisecond)
		}
		stop()
		if got := e.Stats(); got != (tracing.Stats{Exported: 3}) || asked.Load() != 2 || log.Len() > 0 {
			t.Errorf("%s: asked %d times, counted %+v: %s", url, asked.Load(), got, log)
		}
	}
}

func TestSpansGoToTheTracesPathOfABaseAddress(t *testing.T) {
	for _, tt := range []struct{ given, taken, want string }{
		{"", "/v1/traces", "/v1/traces"},
		{"/", "/v1/traces", "/v1/traces"},
		{"/otlp", "/otlp/v1/traces", "/otlp/v1/traces"},
		{"/otlp/?key=a/b", "/otlp/v1/traces", "/otlp/v1/traces?key=a/b"},
		{"/a%2Fb", "/a/b/v1/traces", "/a%2Fb/v1/traces"},
		{"/otlp/v1/traces", "/otlp/v1/traces", "/otlp/v1/traces"},
		{"/v1/traces/?key=1", "/v1/traces/", "/v1/traces/?key=1"},
		{"/v2/trace/otlp", "/v2/trace/otlp", "/v2/trace/otlp/v1/traces /v2/trace/otlp"},
	} {
		t.Run(tt.given, func(t *testing.T) {
			var asked []string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked = append(asked, r.RequestURI)
				if r.URL.Path != tt.taken {
					http.NotFound(w, r)
				}
			}))
			defer server.Close()
			e, log, stop := start(t, server.URL+tt.given)
			e.Add(request())
			stop()
			if got := strings.Join(asked, " "); got != tt.want || e.Stats().Exported != 3 {
				t.Errorf("asked %s, want %s; counted %+v: %s", got, tt.want, e.Stats(), log)
			}
		})
	}
}

func TestACollectorIsLeftAloneAsLongAsItAsks(t *testing.T) {
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "10")
	t.Setenv("OTEL_BSP_EXPORT_TIMEOUT", "1500") // a pause is not part of it
	busy := func(header func() string) func(*asks) http.Handler {
		return func(a *asks) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if a.note() {
					w.Header().Set("Retry-After", header())
					w.WriteHeader(http.StatusTooManyRequests)
				}
			})
		}
	}
	exhausted := func(a *asks) http.Handler {
		return overGRPC(&collector.Collector{Answer: func(int) (*collect.ExportTracePartialSuccess, error) {
			if !a.note() {
				return nil, nil
			}
			s, err := status.New(codes.ResourceExhausted, "later").WithDetails(&errdetails.RetryInfo{RetryDelay: durationpb.New(1900 * time.Millisecond)})
			return nil, errors.Join(err, s.Err())
		}})
	}
	var waiting sync.WaitGroup
	defer waiting.Wait()
	for name, handler := range map[string]func(*asks) http.Handler{
		"seconds":   busy(func() string { return "2" }),
		"a date":    busy(func() string { return time.Now().Add(3 * time.Second).UTC().Format(http.TimeFormat) }), // whole seconds: 2 at least
		"RetryInfo": exhausted,
	} {
		waiting.Go(func() {
			var a asks
			server := httptest.NewUnstartedServer(handler(&a))
			server.EnableHTTP2 = true
			server.Config.Protocols = new(http.Protocols)
			server.Config.Protocols.SetHTTP1(true)
			server.Config.Protocols.SetUnencryptedHTTP2(true)
			server.Start()
			defer server.Close()
			url := server.URL
			if name == "RetryInfo" {
				url = strings.Replace(url, "http", "grpc", 1)
			}
			e, log, stop := start(t, url)
			e.Add(request())
			for e.Stats() == (tracing.Stats{}) {
				time.Sleep(10 * time.Millisecond)
			}
			stop()
			if pause := a.pause(); e.Stats() != (tracing.Stats{Exported: 3}) || pause < 1900*time.Millisecond {
				t.Errorf("%s: asked again after %v, counted %+v: %s", name, pause, e.Stats(), log)
			}
		})
	}
}

// asks are the times at which a collector was asked.
type asks struct {
	mu  sync.Mutex
	all []time.Time
}

// note reports whether this is the first time.
func (a *asks) note() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all = append(a.all, time.Now())
	return len(a.all) == 1
}

func (a *asks) pause() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.all[len(a.all)-1].Sub(a.all[0])
}

func TestALongAnswerOfACollectorIsCut(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = w.Write([]byte(strings.Repeat("x", 1<<20)))
	}))
	defer server.Close()
	e, log, stop := start(t, server.URL)
	e.Add(request())
	stop()
	if text := log.String(); !strings.Contains(text, "xxx...") || len(text) > 4000 {
		t.Errorf("logged %d bytes: %.500s", len(text), text)
	}
}
