// Package event implements CloudEvents 1.0. It reads events from HTTP requests and from broker
// messages, and writes events as HTTP requests. It opens no sockets and reads no clock.
package event

import (
	"strings"
	"time"
)

// Event is a CloudEvent on its way through a broker. Attributes and headers have the values that the producer wrote:
// they are neither decoded nor encoded.
type Event struct {
	Key         string // events of one key are delivered in order; "" for none
	ContentType string // the media type of Data
	Encoding    string // the Content-Encoding of Data, if any
	// Attributes have no prefix. A structured event has only the attributes that Parse needs, since Data has all of
	// them.
	Attributes []Attribute
	Headers    []Attribute // further headers, which are not attributes
	Data       []byte
	Trace      string // traceparent of the request that brought it, so that the delivery belongs to the same trace

	Again  bool   // published again on purpose: a broker that drops repeats has to take it
	Reason string // why it is a dead letter; "" if it is none, or if the broker had no room for it

	// The remaining fields are set only for events that come from a broker.

	Published time.Time
	// Tombstone and Compression keep what a Kafka record has besides its content, so that its dead letter has it, too.
	Tombstone   bool  // the value was null, which deletes the key from a compacted topic
	Compression uint8 // Kafka's number for the codec; zero means none
	Plain       bool  // the message had no attributes, so Received has generated them
	// Origin is the existing queue, subject or Kafka topic from which the event was read, and to which its dead letter
	// returns when it is retried. It is empty for events from the topic's own queues or subjects.
	Origin string
}

// Attribute is a context attribute of an event, such as id, source or type, or a header.
type Attribute struct{ Name, Value string }

// Names of the headers in which brokers keep the fields of an Event.
const (
	TraceHeader    = "traceparent"
	ReasonHeader   = "dead-reason"
	OriginHeader   = "dead-origin"
	SinceHeader    = "dead-since"
	EncodingHeader = "content-encoding"
)

// Names of the headers for the properties of a RabbitMQ message. Services always get them.
const (
	CorrelationHeader = "amqp-correlation-id"
	ReplyToHeader     = "amqp-reply-to"
	TypeHeader        = "amqp-type"
)

const (
	cloudEventsType = "application/cloudevents" // begins the media types of all structured formats
	structuredType  = "application/cloudevents+json"
	batchType       = "application/cloudevents-batch+json"
)

// Structured reports whether Data is the whole event. Its attributes are then written nowhere else: some libraries
// would take Data for the data alone.
func (e *Event) Structured() bool { return hasPrefixFold(e.ContentType, cloudEventsType) }

// Attribute returns the value of an attribute, "" if the event has none of that name.
func (e *Event) Attribute(name string) string {
	for _, a := range e.Attributes {
		if a.Name == name {
			return a.Value
		}
	}
	return ""
}

// newAttributes returns the required attributes for an event whose data did not arrive as a CloudEvent.
func newAttributes(topic, id string) []Attribute {
	return []Attribute{{"specversion", "1.0"}, {"id", id}, {"source", "/" + topic}, {"type", "message"}}
}

func hasPrefixFold(s, prefix string) bool {
	return len(s) >= len(prefix) && strings.EqualFold(s[:len(prefix)], prefix)
}
