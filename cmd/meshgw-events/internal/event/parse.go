package event

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"time"
)

// MaxBatch is how many events one request may bring.
const MaxBatch = 100

// KeyHeader is the header field for the key of an event, in requests of clients and in deliveries.
const KeyHeader = "event-key"

// ErrType is the error for bodies that can't be taken because of their type or encoding.
var ErrType = errors.New("unsupported")

// ErrTooLarge is the error for a compressed body that expands beyond Parser.MaxSize.
var ErrTooLarge = errors.New("the uncompressed body is too large")

// Parser reads requests to publish.
type Parser struct {
	NewID       func() string // makes the id of an event whose request has no attributes
	PassHeaders []string      // further headers that are stored with an event
	MaxSize     int           // the limit for a structured event or batch once it is uncompressed, in bytes
}

// Parse returns the events of a request to publish to topic, in any mode of the HTTP binding. A body without any mark of
// a CloudEvent becomes the data of a new event. Either all events are valid, or there is an error that says which one is
// not.
func (p Parser) Parse(header iter.Seq2[[]byte, []byte], body []byte, topic string) ([]*Event, error) {
	one := new(struct { // most requests bring one event with few attributes: a single allocation
		event      Event
		attributes [6]Attribute
		list       [1]*Event
	})
	e := &one.event
	e.Data = body
	e.Attributes = one.attributes[:0]
	dataType := ""
	for name, value := range header {
		if bytes.EqualFold(name, []byte("ce-datacontenttype")) { // the binding forbids it, but some SDKs send it
			dataType = string(value)
		} else if err := e.readField(name, value, p.PassHeaders); err != nil {
			return nil, err
		}
	}
	e.ContentType = cmp.Or(e.ContentType, dataType)
	switch {
	case len(e.ContentType) > 255 || len(e.Encoding) > 255: // RabbitMQ has no room for more
		return nil, errors.New("Content-Type or Content-Encoding is longer than 255 bytes")
	case e.Structured():
		return e.parseStructured(p.MaxSize)
	case dataType != "" && mediaType(dataType) != mediaType(e.ContentType):
		return nil, errors.New("ce-datacontenttype contradicts Content-Type")
	case len(e.Attributes) == 0:
		e.Attributes = newAttributes(topic, p.NewID())
	}
	if err := e.check(); err != nil {
		return nil, err
	}
	if e.Key == "" {
		e.Key = Unescape(e.Attribute("partitionkey"))
	}
	one.list[0] = e
	return one.list[:], nil
}

// readField takes what a header field says about the event.
func (e *Event) readField(name, value []byte, pass []string) error {
	// The prefix ce-, in either case, marks an attribute.
	if len(name) > 3 && name[0]|0x20 == 'c' && name[1]|0x20 == 'e' && name[2] == '-' {
		a := Attribute{attributeName(name[3:]), string(value)}
		isInvalid := func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') }
		if len(a.Name) > 100 || strings.ContainsFunc(a.Name, isInvalid) {
			return fmt.Errorf("ce-%s: names of attributes have only letters and digits, at most 100", a.Name)
		}
		if e.Attribute(a.Name) != "" {
			return fmt.Errorf("ce-%s comes twice", a.Name)
		}
		e.Attributes = append(e.Attributes, a)
		return nil
	}
	switch {
	case bytes.EqualFold(name, []byte("content-type")):
		e.ContentType = string(value)
	case bytes.EqualFold(name, []byte(EncodingHeader)):
		if e.Encoding != "" {
			e.Encoding += ", "
		}
		e.Encoding += string(value)
	case bytes.EqualFold(name, []byte(KeyHeader)):
		e.Key = Unescape(string(value))
	case bytes.EqualFold(name, []byte(TraceHeader)):
		e.Trace = string(value)
	case len(pass) > 0 && listed(pass, string(name)):
		e.Headers = append(e.Headers, Attribute{strings.ToLower(string(name)), string(value)})
	}
	return nil
}

// mediaType returns a content type in lower case and without its parameters.
func mediaType(contentType string) string {
	media, _, _ := strings.Cut(contentType, ";")
	return strings.ToLower(strings.TrimSpace(media))
}

// parseStructured returns the events in e.Data. A single event is stored as it came, compressed or not.
func (e *Event) parseStructured(maxSize int) ([]*Event, error) {
	media := mediaType(e.ContentType)
	if media != structuredType && media != batchType {
		return nil, fmt.Errorf("%w: %s; CloudEvents are taken as JSON", ErrType, media)
	}
	raw, err := e.decode(maxSize)
	if err != nil {
		return nil, err
	}
	if media == batchType {
		return e.parseBatch(raw)
	}
	s, err := fromJSON(raw)
	if err != nil {
		return nil, err
	}
	s.inherit(e)
	s.ContentType = e.ContentType
	s.Encoding = e.Encoding
	s.Data = e.Data
	return []*Event{s}, nil
}

// decode returns e.Data without its content coding.
func (e *Event) decode(maxSize int) ([]byte, error) {
	switch strings.ToLower(e.Encoding) {
	case "", "identity":
		return e.Data, nil
	case "gzip", "x-gzip":
	default:
		return nil, fmt.Errorf(
			"%w: Content-Encoding %q; a structured event or batch can only be compressed with gzip",
			ErrType,
			e.Encoding,
		)
	}
	r, err := gzip.NewReader(bytes.NewReader(e.Data))
	if err != nil {
		return nil, fmt.Errorf("uncompress the body: %w", err)
	}
	raw, err := io.ReadAll(io.LimitReader(r, int64(maxSize)+1))
	if err != nil {
		return nil, fmt.Errorf("uncompress the body: %w", err)
	}
	if len(raw) > maxSize {
		return nil, fmt.Errorf("%w: the limit is %d bytes", ErrTooLarge, maxSize)
	}
	return raw, nil
}

// attributeName returns name in lower case. It allocates only for names that are not in the standard.
func attributeName(name []byte) string {
	common := [...]string{"id", "source", "type", "specversion", "time", "subject", "dataschema", "partitionkey"}
	for _, known := range common {
		if len(known) == len(name) && strings.EqualFold(known, string(name)) {
			return known
		}
	}
	return strings.ToLower(string(name))
}

// inherit takes what the request says for all events in it.
func (e *Event) inherit(request *Event) {
	e.Trace = request.Trace
	e.Headers = request.Headers
	if request.Key != "" {
		e.Key = request.Key
	}
}

func (e *Event) parseBatch(body []byte) ([]*Event, error) {
	var all []json.RawMessage
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, fmt.Errorf("a batch is a JSON array of events: %w", err)
	}
	if len(all) > MaxBatch {
		return nil, fmt.Errorf("the batch has %d events, at most %d are taken", len(all), MaxBatch)
	}
	events := make([]*Event, len(all))
	for i, raw := range all {
		one, err := fromJSON(raw)
		if err != nil {
			return nil, fmt.Errorf("event %d of the batch, counted from 0: %w", i, err)
		}
		one.inherit(e)
		events[i] = one
	}
	return events, nil
}

// fromJSON reads of a structured event what is needed here. The rest stays as the client wrote it.
func fromJSON(raw []byte) (*Event, error) {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(raw, &all); err != nil {
		return nil, fmt.Errorf("an event is a JSON object: %w", err)
	}
	e := &Event{ContentType: structuredType, Data: raw}
	for _, name := range []string{"specversion", "id", "source", "type", "time", "partitionkey"} {
		value, ok := all[name]
		if !ok || string(value) == "null" {
			continue
		}
		var s string
		if err := json.Unmarshal(value, &s); err != nil {
			return nil, fmt.Errorf("%s is not a string", name)
		}
		e.Attributes = append(e.Attributes, Attribute{name, s})
	}
	e.Key = e.Attribute("partitionkey")
	return e, e.check()
}

func (e *Event) check() error {
	for _, name := range []string{"specversion", "id", "source", "type"} {
		if e.Attribute(name) == "" {
			return fmt.Errorf("%s is missing", name)
		}
	}
	if v := e.Attribute("specversion"); v != "1.0" {
		return fmt.Errorf("specversion is %q, not 1.0", v)
	}
	if t := e.Attribute("time"); t != "" {
		if _, err := time.Parse(time.RFC3339, Unescape(t)); err != nil {
			return fmt.Errorf("time %q is not like 2006-01-02T15:04:05Z", t)
		}
	}
	return nil
}
