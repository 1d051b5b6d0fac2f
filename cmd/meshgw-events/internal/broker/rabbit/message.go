package rabbit

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/meshgw/meshgw/cmd/meshgw-events/internal/event"
)

const (
	// countHeader is where a quorum queue says how often a message was returned to it.
	countHeader = "x-delivery-count"
	// offsetHeader is set on the messages of a stream, which keeps no position for its consumers.
	offsetHeader = "x-stream-offset"
	// routingKeyHeader keeps the original routing key in the copy of a message.
	routingKeyHeader = "x-original-routing-key"
)

// message writes an event as the CloudEvents binding for AMQP wants it.
func message(e *event.Event) amqp.Publishing {
	headers := make(amqp.Table, len(e.Attributes)+2)
	for name, value := range e.MessageHeaders("cloudEvents:") {
		if earlier, ok := headers[name].(string); ok { // a table has each name once
			value = earlier + ", " + value
		}
		headers[name] = value
	}
	if e.Key != "" {
		headers[event.KeyHeader] = e.Key
	}
	// Transient is the default, and confirmed all the same.
	m := amqp.Publishing{DeliveryMode: amqp.Persistent, Timestamp: time.Now(), Headers: headers, Body: e.Data}
	m.ContentType = property(headers, "content-type", e.ContentType)
	m.ContentEncoding = property(headers, event.EncodingHeader, e.Encoding)
	for name, field := range properties(&m.CorrelationId, &m.ReplyTo, &m.Type) { // a dead letter keeps them
		if value, ok := headers[name].(string); ok {
			delete(headers, name)
			*field = property(headers, name, value)
		}
	}
	return m
}

// properties returns the properties of a message that services get, by the names of their headers.
func properties(correlationID, replyTo, kind *string) map[string]*string {
	return map[string]*string{
		event.CorrelationHeader: correlationID,
		event.ReplyToHeader:     replyTo,
		event.TypeHeader:        kind,
	}
}

// property returns value if a property has room for it. Otherwise it stores value as a header.
func property(headers amqp.Table, name, value string) string {
	if len(value) <= 255 {
		return value
	}
	headers[name] = value
	return ""
}

// duplicate returns a new message with the contents of d, whose delivery count starts at zero.
func duplicate(d *amqp.Delivery) amqp.Publishing {
	headers := amqp.Table{routingKeyHeader: d.RoutingKey}
	maps.Copy(headers, d.Headers)
	// CC and BCC would route the message to more queues.
	for _, name := range []string{countHeader, "x-acquired-count", "CC", "BCC"} {
		delete(headers, name)
	}
	return amqp.Publishing{
		Headers:         headers,
		ContentType:     d.ContentType,
		ContentEncoding: d.ContentEncoding,
		DeliveryMode:    amqp.Persistent,
		Priority:        d.Priority,
		CorrelationId:   d.CorrelationId,
		ReplyTo:         d.ReplyTo,
		Expiration:      d.Expiration,
		MessageId:       d.MessageId,
		Timestamp:       d.Timestamp,
		Type:            d.Type,
		AppId:           d.AppId,
		Body:            d.Body,
	}
}

// fitsFrame reports whether the properties and headers of m fit into one frame, which AMQP requires.
func fitsFrame(m *amqp.Publishing, frameSize int) bool {
	const (
		perHeader = 6    // the lengths of name and value, and the type
		reserve   = 1024 // room for the frame itself, and for headers that the broker adds
	)
	size := reserve + len(m.ContentType) + len(m.ContentEncoding)
	size += len(m.CorrelationId) + len(m.ReplyTo) + len(m.MessageId) + len(m.Type) + len(m.AppId)
	for name, value := range m.Headers {
		size += perHeader + len(name) + len(text(value))
	}
	return frameSize == 0 || size <= frameSize
}

// received reads a message as an event of topic. If the message is from an existing queue, origin is that queue's name.
func received(topic, origin string, d *amqp.Delivery) *event.Event {
	e := &event.Event{
		ContentType: d.ContentType,
		Encoding:    contentCoding(d.ContentEncoding),
		Data:        d.Body,
		Published:   d.Timestamp,
	}
	routingKey := d.RoutingKey
	for name, value := range d.Headers {
		if name == routingKeyHeader {
			routingKey = text(value)
		} else {
			e.ReadHeader(name, text(value))
		}
	}
	for name, field := range properties(&d.CorrelationId, &d.ReplyTo, &d.Type) {
		if *field != "" {
			e.Headers = append(e.Headers, event.Attribute{Name: name, Value: *field})
		}
	}
	id := d.MessageId
	if id == "" {
		id = contentID(e, routingKey, d.AppId)
	}
	if why, ok := d.Headers["x-first-death-reason"]; ok && e.Reason == "" {
		e.Reason = fmt.Sprintf("a policy of RabbitMQ removed it from its queue (%s)", text(why))
	}
	if origin == "" {
		routingKey = ""
	}
	return e.Received(topic, id, routingKey)
}

// contentID returns the id of a message that has none. RabbitMQ gives a message no identity that survives a redelivery, so
// the id is a hash of what the producer has sent. e has none of the headers that the broker changes.
func contentID(e *event.Event, routingKey, appID string) string {
	var headers []string
	for name, value := range e.MessageHeaders("ce-") {
		headers = append(headers, fmt.Sprintf("%q%q", name, value))
	}
	slices.Sort(headers)
	h := sha256.New()
	fields := []string{routingKey, appID, e.Key, e.ContentType, e.Encoding}
	_, _ = fmt.Fprintf(h, "%q %d %q\n", fields, e.Published.Unix(), headers) // a hash never fails
	_, _ = h.Write(e.Data)
	return base32.StdEncoding.EncodeToString(h.Sum(nil))[:26]
}

// text returns the value of a header in the string form of CloudEvents.
func text(value any) string {
	switch v := value.(type) {
	case string:
		return v
	case []byte:
		return string(v)
	case time.Time:
		return v.UTC().Format(time.RFC3339)
	case nil:
		return ""
	}
	return fmt.Sprint(value)
}

// contentCoding returns the HTTP content coding in a content_encoding property. Spring and Celery also write the
// character set there, as in "UTF-8" or "gzip:UTF-8", and HTTP servers reject that as a Content-Encoding.
func contentCoding(property string) string {
	isCharset := func(name string) bool {
		name = strings.ToLower(strings.TrimSpace(name))
		prefixes := []string{"utf", "iso-", "us-ascii", "ascii", "latin", "windows-", "binary", "7bit", "8bit"}
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	}
	names := strings.FieldsFunc(property, func(c rune) bool { return c == ',' || c == ':' })
	return strings.Join(slices.DeleteFunc(names, isCharset), ",")
}
