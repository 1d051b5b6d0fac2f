package tracing_test

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/telemetry/tracing"
	"github.com/meshgw/meshgw/test/collector"
)

func TestVariablesWithoutEffectAreNamed(t *testing.T) {
	for _, tt := range []struct {
		set  string
		url  string
		want string // part of what is said; empty = it has effect
	}{
		{"PATH=/bin", "http://h:4318", ""},
		{"OTEL_SERVICE_NAME=edge", "http://h:4318", ""},
		{"OTEL_EXPORTER_OTLP_HEADERS=a=b", "http://h:4318", ""},
		{"OTEL_EXPORTER_OTLP_TRACES_TIMEOUT=500", "http://h:4318", ""},
		{"OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf", "http://h:4318", ""},
		{"OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "grpcs://h:4317", ""},
		{"OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "http://h:4318", "grpc://"},
		{"OTEL_EXPORTER_OTLP_ENDPOINT=http://other:4318", "http://h:4318", "--otlp"},
		{"OTEL_EXPORTER_OTLP_ENDPOINT=http://other:4318", "", "without --otlp"},
		{"OTEL_TRACES_SAMPLER=always_on", "http://h:4318", "--trace-ratio"},
		{"OTEL_TRACES_SAMPLER=", "http://h:4318", ""},
		{"OTEL_PROPAGATORS=tracecontext,baggage", "http://h:4318", ""},
		{"OTEL_PROPAGATORS=tracecontext,b3", "http://h:4318", "traceparent"},
		{"OTEL_BSP_MAX_QUEUE_SIZE=10", "http://h:4318", ""},
		{"OTEL_BSP_MAX_QUEUE_SIZE=many", "http://h:4318", `"many" is not a whole number`},
		{"OTEL_METRICS_EXPORTER=otlp", "http://h:4318", "/metrics"},
		{"OTEL_SOMETHING_NEW=1", "http://h:4318", "not supported"},
	} {
		got := tracing.Unsupported([]string{tt.set}, tt.url)
		name, _, _ := strings.Cut(tt.set, "=")
		if (tt.want == "" && len(got) > 0) || (tt.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], name) || !strings.Contains(got[0], tt.want))) {
			t.Errorf("%s with %q: %q, want %q", tt.set, tt.url, got, tt.want)
		}
	}
}

func TestVariablesOfOpenTelemetryAreObeyed(t *testing.T) {
	t.Setenv("OTEL_SERVICE_NAME", "edge")
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "deployment.environment.name=prod,service.name=other")
	t.Setenv("OTEL_BSP_MAX_QUEUE_SIZE", "7")
	t.Setenv("OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT", "4")
	c := &collector.Collector{}
	server := httptest.NewServer(c)
	defer server.Close()
	e, err := tracing.New(tracing.Config{URL: server.URL, Node: "eu-1"}, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	for range 10 { // before it runs
		e.Add(request())
	}
	if got := e.Stats().Dropped; got != 3 {
		t.Errorf("%d of 10 dropped, want all beyond a queue of 7", got)
	}
	run(t, e)()
	spans := c.Spans()
	if len(spans) != 21 {
		t.Fatalf("%d spans", len(spans))
	}
	s := spans[len(spans)-1]
	if s.Node["service.name"] != "edge" || s.Node["deployment.environment.name"] != "prod" || s.Node["service.instance.id"] != "eu-1" {
		t.Errorf("the node is %v", s.Node)
	}
	if s.Attributes["url.path"] != "/ord" {
		t.Errorf("url.path = %v, want 4 bytes of it", s.Attributes["url.path"])
	}
}

func TestTheExportCanBeTurnedOffByVariables(t *testing.T) {
	for _, set := range [][2]string{{"OTEL_SDK_DISABLED", "TRUE"}, {"OTEL_TRACES_EXPORTER", "none"}} {
		t.Run(set[0], func(t *testing.T) {
			t.Setenv(set[0], set[1])
			if _, err := tracing.New(tracing.Config{URL: "http://h:4318"}, zerolog.Nop()); !errors.Is(err, tracing.ErrDisabled) {
				t.Errorf("got %v", err)
			}
		})
	}
}
