package fieldvalue

import (
	"bytes"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Directives are the directives of Cache-Control, or of a header with the same syntax. Use Mentions to find the
// directive private.
type Directives struct {
	NoStore, NoCache, NoTransform, Public           bool
	MustRevalidate, ProxyRevalidate, MustUnderstand bool

	MaxAge, SharedMaxAge, MinFresh     Argument
	StaleWhileRevalidate, StaleIfError Argument
}

// Argument is the duration of a directive such as max-age. An invalid duration is zero.
type Argument struct {
	time.Duration
	Present bool
}

// set keeps the shorter duration if a directive is repeated.
func (a *Argument) set(text []byte) {
	if len(text) >= 2 && text[0] == '"' && text[len(text)-1] == '"' {
		text = text[1 : len(text)-1]
	}
	d, _ := parseSeconds(text)
	if !a.Present || d < a.Duration {
		*a = Argument{d, true}
	}
}

// ParseDirectives parses all lines of a header. It treats no-cache with a list of headers like the plain directive.
func ParseDirectives(fields []message.Field, header string) (d Directives) {
	for member := range Members(fields, header) {
		name, value := message.CutByte(member, '=')
		var lower [len("stale-while-revalidate")]byte
		switch string(message.AppendLower(lower[:0], message.TrimBlanks(name))) {
		case "no-store":
			d.NoStore = true
		case "no-cache":
			d.NoCache = true
		case "no-transform":
			d.NoTransform = true
		case "public":
			d.Public = true
		case "must-revalidate":
			d.MustRevalidate = true
		case "proxy-revalidate":
			d.ProxyRevalidate = true
		case "must-understand":
			d.MustUnderstand = true
		case "max-age":
			d.MaxAge.set(value)
		case "s-maxage":
			d.SharedMaxAge.set(value)
		case "min-fresh":
			d.MinFresh.set(value)
		case "stale-while-revalidate":
			d.StaleWhileRevalidate.set(value)
		case "stale-if-error":
			d.StaleIfError.set(value)
		}
	}
	return d
}

// Mentions reports whether a header has a lower-case word anywhere in its value. It is meant for the directives
// private, no-store and no-cache, because a wrong separator or an open quote must not make a response reusable.
func Mentions(fields []message.Field, header, word string) bool {
	for value := range Lines(fields, header) {
		if bytes.Contains(bytes.ToLower(value), []byte(word)) {
			return true
		}
	}
	return false
}
