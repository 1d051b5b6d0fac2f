// Package event knows CloudEvents 1.0: what a request says about the events in it, and how an event is written in a
// request again. It opens no sockets and reads no clock.
package event

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Event is a CloudEvent on its way through a broker.
type Event struct {
	Key         string      // events of one key are delivered in order; "" for none
	ContentType string      // of Data
	Attributes  []Attribute // without any prefix. A structured event has only those that Parse needs, since Data has all
	Data        []byte
	Trace       string // traceparent of the request that brought it, so that the delivery belongs to the same trace

	Again  bool   // published again on purpose: a broker that drops repeats has to take it
	Reason string // why it is a dead letter; "" if it is none, or if the broker had no room for it

	Published time.Time // known only of events that come from a broker
}

// Attribute is a context attribute of an event: id, source, type and the like.
type Attribute struct{ Name, Value string }

// Names of the headers in which brokers keep Trace and Reason.
const (
	TraceHeader  = "traceparent"
	ReasonHeader = "dead-reason"
)

const (
	structuredType = "application/cloudevents+json"
	batchType      = "application/cloudevents-batch+json"
)

// Structured says whether Data is the whole event in JSON. Its attributes are then written nowhere else: some
// libraries would take Data for the data alone.
func (e *Event) Structured() bool { return e.ContentType == structuredType }

// Attribute returns the value of an attribute, "" if the event has none of that name.
func (e *Event) Attribute(name string) string {
	for _, a := range e.Attributes {
		if a.Name == name {
			return a.Value
		}
	}
	return ""
}

// Received completes what came from a broker, where others may have published, too. Attributes of a structured event are
// in its data; a message without attributes becomes an event with the given id; what no header can carry is dropped.
func (e *Event) Received(topic, id string) *Event {
	if strings.ContainsFunc(e.ContentType, unicode.IsControl) {
		e.ContentType = ""
	}
	if strings.ContainsFunc(e.Trace, unicode.IsControl) {
		e.Trace = ""
	}
	e.Reason = strings.Map(func(c rune) rune { // it goes to terminals
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, e.Reason)
	if e.Structured() {
		read, err := fromJSON(e.Data)
		if err == nil {
			e.Attributes = read.Attributes
			return e
		}
		e.ContentType = "application/octet-stream" // whatever it is, it is no event
	}
	e.Attributes = slices.DeleteFunc(e.Attributes, func(a Attribute) bool { return a.check() != nil })
	if e.check() != nil {
		e.Attributes = newAttributes(topic, id)
	}
	return e
}

// newAttributes are those of an event that is made from other data.
func newAttributes(topic, id string) []Attribute {
	return []Attribute{{"specversion", "1.0"}, {"id", id}, {"source", "/" + topic}, {"type", "message"}}
}

// Escape writes text as the headers of HTTP and NATS take it.
func Escape(s string) string {
	i := 0
	for i < len(s) && plain(s[i]) {
		i++
	}
	if i == len(s) {
		return s
	}
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	b.WriteString(s[:i])
	for ; i < len(s); i++ {
		if c := s[i]; plain(c) {
			b.WriteByte(c)
		} else {
			b.Write([]byte{'%', hex[c>>4], hex[c&15]})
		}
	}
	return b.String()
}

func plain(c byte) bool { return c > ' ' && c <= '~' && c != '"' && c != '%' }

// Unescape reads what Escape has written. What is no escape stays as it is: others write a bare %.
func Unescape(s string) string {
	i := strings.IndexByte(s, '%')
	if i < 0 {
		return s
	}
	b := append(make([]byte, 0, len(s)), s[:i]...)
	for ; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			if c, err := strconv.ParseUint(s[i+1:i+3], 16, 8); err == nil {
				b = append(b, byte(c))
				i += 2
				continue
			}
		}
		b = append(b, s[i])
	}
	return string(b)
}
