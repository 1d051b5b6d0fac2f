package event

import (
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// WriteTo writes all but the data to the header of a request. Of e.Headers it writes those that pass lists, and the
// properties of a RabbitMQ message.
func (e *Event) WriteTo(h http.Header, pass []string) {
	if e.ContentType != "" {
		h["Content-Type"] = []string{HeaderValue(e.ContentType)}
	}
	if e.Encoding != "" {
		h["Content-Encoding"] = []string{HeaderValue(e.Encoding)}
	}
	if !e.Structured() {
		for _, a := range e.Attributes {
			h.Set("ce-"+a.Name, HeaderValue(a.Value))
		}
	}
	if e.Key != "" {
		h.Set(KeyHeader, Escape(e.Key))
	}
	if e.Trace != "" {
		h["Traceparent"] = []string{HeaderValue(e.Trace)}
	}
	for _, header := range e.Headers {
		if listed(pass, header.Name) || listed([]string{CorrelationHeader, ReplyToHeader, TypeHeader}, header.Name) {
			h.Add(header.Name, HeaderValue(header.Value))
		}
	}
}

// MessageHeaders yields the headers that all brokers store in the same way. The attributes get the binding's prefix.
// The key, the content type and the encoding are left out, because each broker has its own place for them.
func (e *Event) MessageHeaders(prefix string) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		if !e.Structured() {
			for _, a := range e.Attributes {
				if !yield(prefix+a.Name, a.Value) {
					return
				}
			}
		}
		for _, h := range [...]Attribute{{TraceHeader, e.Trace}, {ReasonHeader, e.Reason}, {OriginHeader, e.Origin}} {
			if h.Value != "" && !yield(h.Name, h.Value) {
				return
			}
		}
		for _, h := range e.Headers {
			if !yield(h.Name, h.Value) {
				return
			}
		}
	}
}

// CheckPassHeader returns an error if a header of that name can't be passed on between clients, brokers and services.
func CheckPassHeader(name string) error {
	lower := strings.ToLower(name)
	switch lower {
	case "content-type", EncodingHeader, KeyHeader, TraceHeader:
		return fmt.Errorf("%s is always passed on", name)
	case "host", "content-length", "transfer-encoding", "connection",
		"keep-alive", "te", "trailer", "upgrade", "expect":
		return fmt.Errorf("%s belongs to a single HTTP request", name)
	case ReasonHeader, OriginHeader, SinceHeader, "event-attempt":
		return fmt.Errorf("%s is set by meshgw-events", name)
	}
	var e Event
	e.ReadHeader(name, "")
	switch {
	case !httpguts.ValidHeaderFieldName(name) || len(name) > 100:
		return fmt.Errorf("%q is not a header name of up to 100 characters", name)
	case brokerHeader(lower):
		return fmt.Errorf("%s has a meaning to the broker", name)
	case len(e.Headers) == 0:
		return fmt.Errorf("%s is a CloudEvents attribute, which is always passed on", name)
	}
	return nil
}

// brokerHeader reports whether a header, in lower case, instructs a broker or is set by a broker. Such a header must
// not be copied to another message.
func brokerHeader(name string) bool {
	for _, prefix := range [...]string{"nats-", "x-death", "x-first-death-", "x-last-death-"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return name == "cc" || name == "bcc" || name == "x-delivery-count" || name == "x-acquired-count"
}

func listed(names []string, name string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}
