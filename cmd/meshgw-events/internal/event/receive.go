package event

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/http/httpguts"
)

// ReadHeader takes a header of a broker's message. It accepts the attribute prefixes of all bindings in any case,
// because producers often use the prefix of another binding.
func (e *Event) ReadHeader(name, value string) {
	lower := strings.ToLower(name)
	for _, prefix := range [...]string{"ce-", "ce_", "cloudevents:", "cloudevents_"} {
		attribute, ok := strings.CutPrefix(lower, prefix)
		switch {
		case !ok:
			continue
		case attribute == "datacontenttype":
			e.ContentType = cmp.Or(e.ContentType, value)
		case httpguts.ValidHeaderFieldName(attribute):
			e.Attributes = append(e.Attributes, Attribute{attribute, value})
		}
		return
	}
	switch lower {
	case "content-type":
		e.ContentType = value
	case EncodingHeader:
		e.Encoding = value
	case KeyHeader:
		e.Key = cmp.Or(e.Key, value)
	case TraceHeader:
		e.Trace = value
	case ReasonHeader:
		e.Reason = value
	case OriginHeader:
		e.Origin = value
	default:
		if !brokerHeader(lower) {
			e.Headers = append(e.Headers, Attribute{name, value})
		}
	}
}

// maxDecoded bounds how far a compressed structured event from a broker is expanded to read its id.
const maxDecoded = 4 << 20

// Received completes an event that came from a broker, where other producers may have published, too. It never replaces
// an attribute of the producer, even an invalid one; it only adds the required attributes that are missing. A message
// without any attributes also gets subject, unless subject is empty.
func (e *Event) Received(topic, id, subject string) *Event {
	e.Reason = strings.Map(func(c rune) rune { // the reason is shown on terminals
		if unicode.IsControl(c) {
			return ' '
		}
		return c
	}, e.Reason)
	if e.Structured() {
		e.Attributes = []Attribute{{"id", id}} // names it as a dead letter if it can't be read; never delivered
		if raw, err := e.decode(maxDecoded); err == nil {
			if read, err := fromJSON(raw); err == nil {
				e.Attributes = read.Attributes
			}
		}
		return e
	}
	e.Plain = len(e.Attributes) == 0
	for _, required := range newAttributes(topic, id) {
		if !slices.ContainsFunc(e.Attributes, func(a Attribute) bool { return a.Name == required.Name }) {
			e.Attributes = append(e.Attributes, required)
		}
	}
	if e.Plain && subject != "" {
		e.Attributes = append(e.Attributes, Attribute{"subject", subject})
	}
	return e
}
