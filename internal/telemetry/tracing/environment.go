package tracing

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// settings are the settings from OpenTelemetry variables.
type settings struct {
	disabled    bool
	queueSize   int           // records that can wait
	batchSize   int           // spans in a batch
	interval    time.Duration // between batches that are not full
	try         time.Duration // timeout for one try to send a batch
	timeout     time.Duration // for one batch with its retries
	attributes  int           // maximum per span
	valueLength int           // maximum length of an attribute, in characters
	compress    bool
	headers     http.Header // for the collector
	// resource has the attributes of the node. If two have the same key, the last attribute counts.
	resource    []attribute
	authorities string // path of a file of PEM certificates; empty = those of the system
	certificate string // paths of PEM files: what the collector asks for
	key         string
	unsupported []string // variables without effect, with the reason
}

// exporterVariables returns the suffixes of supported exporter variables:
// OTEL_EXPORTER_OTLP_SUFFIX for all signals, and OTEL_EXPORTER_OTLP_TRACES_SUFFIX for
// traces.
func exporterVariables() []string {
	return []string{"CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY", "HEADERS", "COMPRESSION", "TIMEOUT"}
}

// readSettings parses environ, which has the form of os.Environ. scheme is that of the
// collector's URL.
func readSettings(environ []string, scheme string) settings {
	all := map[string]string{}
	for _, item := range environ {
		if name, value, _ := strings.Cut(item, "="); strings.HasPrefix(name, "OTEL_") && value != "" {
			all[name] = value
		}
	}
	var s settings
	number := func(name string, otherwise int) int {
		text, set := all[name]
		delete(all, name)
		n, err := strconv.Atoi(text)
		switch {
		case !set:
			return otherwise
		case err != nil || n <= 0:
			s.unsupported = append(s.unsupported, name+": "+strconv.Quote(text)+" is not a whole number above 0")
			return otherwise
		}
		return n
	}
	ms := func(name string, otherwise time.Duration) time.Duration {
		return time.Duration(number(name, int(otherwise/time.Millisecond))) * time.Millisecond
	}
	s.queueSize = number("OTEL_BSP_MAX_QUEUE_SIZE", defaultQueueSize)
	s.batchSize = number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", defaultBatchSize)
	s.interval = ms("OTEL_BSP_SCHEDULE_DELAY", defaultInterval)
	whole := ms("OTEL_EXPORTER_OTLP_TIMEOUT", defaultTimeout)
	s.try = ms("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", whole)
	s.timeout = ms("OTEL_BSP_EXPORT_TIMEOUT", max(defaultTimeout, s.try))
	s.attributes = number("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", number("OTEL_ATTRIBUTE_COUNT_LIMIT", defaultAttributes))
	generalLength := number("OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT", defaultValueLength)
	s.valueLength = number("OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT", generalLength)
	exporter := func(suffix string) string {
		return strings.TrimSpace(cmp.Or(all["OTEL_EXPORTER_OTLP_TRACES_"+suffix], all["OTEL_EXPORTER_OTLP_"+suffix]))
	}
	s.authorities = exporter("CERTIFICATE")
	s.certificate = exporter("CLIENT_CERTIFICATE")
	s.key = exporter("CLIENT_KEY")
	compression := exporter("COMPRESSION")
	// By default only HTTP is compressed, as in OpenTelemetry's libraries.
	s.compress = compression == "gzip" || (compression == "" && !strings.HasPrefix(scheme, "grpc"))
	s.headers = http.Header{}
	for _, header := range pairs(exporter("HEADERS")) {
		s.headers.Set(header.key, header.text)
	}
	s.resource = pairs(all["OTEL_RESOURCE_ATTRIBUTES"])
	if name := strings.TrimSpace(all["OTEL_SERVICE_NAME"]); name != "" {
		s.resource = append(s.resource, text("service.name", name))
	}
	s.disabled = strings.EqualFold(all["OTEL_SDK_DISABLED"], "true") || all["OTEL_TRACES_EXPORTER"] == "none"
	for name, value := range all {
		if why := whyUnsupported(name, value, scheme); why != "" {
			s.unsupported = append(s.unsupported, name+": "+why)
		}
	}
	slices.Sort(s.unsupported)
	return s
}

// pairs reads a list like key=value,other=a%20b. What is no pair is left out.
func pairs(list string) (all []attribute) {
	for item := range strings.SplitSeq(list, ",") {
		key, value, ok := strings.Cut(item, "=")
		key = strings.TrimSpace(key)
		if !ok || key == "" {
			continue
		}
		if decoded, err := url.PathUnescape(value); err == nil {
			value = decoded
		}
		all = append(all, text(key, strings.TrimSpace(value)))
	}
	return all
}

// tls returns the settings for a collector with TLS; they are usable despite an error.
func (s settings) tls() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	var errs []error
	if s.authorities != "" {
		data, err := os.ReadFile(s.authorities)
		if pool := x509.NewCertPool(); pool.AppendCertsFromPEM(data) {
			c.RootCAs = pool
		} else {
			errs = append(errs, cmp.Or(err, fmt.Errorf("no certificate in %s", s.authorities)))
		}
	}
	if s.certificate != "" && s.key != "" {
		pair, err := tls.LoadX509KeyPair(s.certificate, s.key)
		if err == nil {
			c.Certificates = []tls.Certificate{pair}
		}
		errs = append(errs, err)
	}
	return c, errors.Join(errs...)
}

// whyUnsupported returns the reason why a variable has no effect. The result is empty if
// it has, or if it asks for the default behaviour.
func whyUnsupported(name, value, scheme string) string {
	all := func(known ...string) bool {
		for word := range strings.SplitSeq(value, ",") {
			if !slices.Contains(known, strings.TrimSpace(word)) {
				return false
			}
		}
		return true
	}
	suffix, exporter := strings.CutPrefix(name, "OTEL_EXPORTER_OTLP_")
	suffix = strings.TrimPrefix(suffix, "TRACES_")
	switch {
	case exporter && slices.Contains(exporterVariables(), suffix):
		return ""
	case exporter && (suffix == "ENDPOINT" || suffix == "INSECURE"):
		return "has no effect: set the address of the collector with --otlp"
	case exporter && suffix == "PROTOCOL":
		if strings.HasPrefix(scheme, "grpc") == (value == "grpc") {
			return ""
		}
		return "has no effect: set the protocol with --otlp, by http:// or grpc://"
	}
	switch name {
	case "OTEL_SERVICE_NAME",
		"OTEL_RESOURCE_ATTRIBUTES",
		"OTEL_SDK_DISABLED",
		"OTEL_ATTRIBUTE_COUNT_LIMIT",
		"OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT":
		return ""
	case "OTEL_TRACES_SAMPLER", "OTEL_TRACES_SAMPLER_ARG":
		return "has no effect: set the sampling with --trace-ratio"
	case "OTEL_PROPAGATORS":
		if all("tracecontext", "baggage") {
			return ""
		}
		return "only traceparent is supported; other headers are forwarded unchanged"
	case "OTEL_TRACES_EXPORTER":
		if all("otlp") || all("none") {
			return ""
		}
		return "traces can only be exported with OTLP"
	case "OTEL_METRICS_EXPORTER":
		if all("prometheus") || all("none") {
			return ""
		}
		return "metrics are only available for Prometheus, at /metrics of the admin port"
	case "OTEL_LOGS_EXPORTER":
		if all("none") {
			return ""
		}
		return "the log is only written to standard error"
	}
	return "is not supported"
}

// Unsupported returns the OpenTelemetry variables in environ that have no effect, with
// the reasons. url is the URL of the collector, or empty.
func Unsupported(environ []string, url string) []string {
	scheme, _, _ := strings.Cut(url, ":")
	if url != "" {
		return readSettings(environ, scheme).unsupported
	}
	var names []string
	for _, item := range environ {
		if name, value, _ := strings.Cut(item, "="); strings.HasPrefix(name, "OTEL_") && value != "" {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []string{strings.Join(names, ", ") + ": no effect, because without --otlp no traces are sent"}
}
