package tracing

import (
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// The messages of OTLP, in opentelemetry/proto/trace/v1/trace.proto and
// collector/trace/v1/trace_service.proto. The numbers are those of their fields.

// schemaURL names the version of the semantic conventions that the attributes follow.
const schemaURL = "https://opentelemetry.io/schemas/1.40.0"

// Values of a span's fields.
const (
	kindServer, kindClient = 2, 3
	statusError            = 2

	flagSampled, flagRemoteKnown, flagRemote = 0x1, 0x100, 0x200 // the parent is remote
)

// message is an encoded protobuf message. Fields without a value are left out.
type message []byte

func (m message) varint(field protowire.Number, v uint64) message {
	return protofields.AppendNumber(m, field, v)
}

func (m message) fixed32(field protowire.Number, v uint32) message {
	return protowire.AppendFixed32(protowire.AppendTag(m, field, protowire.Fixed32Type), v)
}

func (m message) time(field protowire.Number, t time.Time) message {
	return protowire.AppendFixed64(protowire.AppendTag(m, field, protowire.Fixed64Type), uint64(t.UnixNano()))
}

func (m message) bytes(field protowire.Number, b []byte) message {
	if len(b) == 0 {
		return m
	}
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), b)
}

func (m message) text(field protowire.Number, s string) message {
	return m.bytes(field, []byte(strings.ToValidUTF8(s, "\uFFFD"))) // a receiver rejects what is not UTF-8
}

func (m message) attributes(field protowire.Number, all []attribute) message {
	for _, a := range all {
		value := message{}.text(1, a.text).varint(3, uint64(a.number))
		m = m.bytes(field, message{}.text(1, a.key).bytes(2, value))
	}
	return m
}

// span describes a request or an attempt.
type span struct {
	trace, id, parent []byte // parent is empty if there is none
	remote            bool   // the parent is a span of the caller
	kind              uint64
	name              string
	start             time.Time
	took              time.Duration
	attributes        []attribute
	failed            bool
	// detail describes the failure.
	detail string
}

func (s span) encode(limits settings) message {
	flags := uint32(flagSampled | flagRemoteKnown)
	if s.remote {
		flags |= flagRemote
	}
	kept := s.attributes[:min(len(s.attributes), limits.attributes)]
	for i := range kept {
		kept[i].text = shorten(kept[i].text, limits.valueLength)
	}
	m := message{}.
		bytes(1, s.trace).
		bytes(2, s.id).
		bytes(4, s.parent).
		text(5, s.name).
		varint(6, s.kind).
		time(7, s.start).
		time(8, s.start.Add(s.took)).
		attributes(9, kept).
		varint(10, uint64(len(s.attributes)-len(kept)))
	if s.failed {
		m = m.bytes(15, message{}.text(2, s.detail).varint(3, statusError))
	}
	return m.fixed32(16, flags)
}

// shorten returns the first characters of s.
func shorten(s string, characters int) string {
	for i := range s {
		if characters == 0 {
			return s[:i]
		}
		characters--
	}
	return s
}

// encodeExport returns the request that exports encoded spans of one node.
func encodeExport(node []attribute, spans []message) message {
	scope := message{}.bytes(1, message{}.text(1, "github.com/meshgw/meshgw"))
	for _, s := range spans {
		scope = scope.bytes(2, s)
	}
	resource := message{}.attributes(1, node)
	resourceSpans := message{}.bytes(1, resource).bytes(2, scope).text(3, schemaURL)
	return message{}.bytes(1, resourceSpans)
}
