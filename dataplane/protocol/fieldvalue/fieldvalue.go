// Package fieldvalue parses the values of HTTP headers: lists, dates, ETags, ranges and Cache-Control. The name of a
// header is always given in lower case.
package fieldvalue

import (
	"bytes"
	"iter"
	"net/http"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Lines yields the value of each header with the given name.
func Lines(fields []message.Field, name string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for i := range fields {
			if message.EqualFold(fields[i].Name, name) && !yield(fields[i].Value) {
				return
			}
		}
	}
}

// Members yields the non-empty members of a list from all lines of a header.
func Members(fields []message.Field, name string) iter.Seq[[]byte] {
	return members(fields, name, true)
}

// ETags is like Members, for a list of ETags. A backslash in an ETag is an ordinary character.
func ETags(fields []message.Field, name string) iter.Seq[[]byte] {
	return members(fields, name, false)
}

func members(fields []message.Field, name string, hasEscapes bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for rest := range Lines(fields, name) {
			for len(rest) > 0 {
				var member []byte
				member, rest = cutMember(rest, hasEscapes)
				if len(member) > 0 && !yield(member) {
					return
				}
			}
		}
	}
}

// CutMember returns the first member of a list. A comma in a quoted string does not end the member. rest is nil
// after the last member.
func CutMember(list []byte) (member, rest []byte) { return cutMember(list, true) }

func cutMember(list []byte, hasEscapes bool) (member, rest []byte) {
	quoted := false
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && quoted && hasEscapes:
			i++
		case c == ',' && !quoted:
			return message.TrimBlanks(list[:i]), list[i+1:]
		}
	}
	return message.TrimBlanks(list), nil
}

// Date returns the date in a header. It returns false unless the header is valid and occurs exactly once.
func Date(fields []message.Field, name string) (time.Time, bool) {
	value, count := message.Named(fields, name)
	if count != 1 {
		return time.Time{}, false
	}
	date, err := http.ParseTime(string(value))
	return date, err == nil
}

// WeakMatch reports whether two ETags are equal, whether or not they are weak (RFC 9110, section 8.8.3.2).
func WeakMatch(a, b []byte) bool {
	return bytes.Equal(bytes.TrimPrefix(a, []byte("W/")), bytes.TrimPrefix(b, []byte("W/")))
}

// MaxDuration replaces larger numbers of seconds (RFC 9111, section 1.2.2).
const MaxDuration = (1 << 31) * time.Second

// Age returns the value of the header Age, and whether there is such a header. An invalid or repeated header gives
// MaxDuration, so that the response counts as stale.
func Age(fields []message.Field) (age time.Duration, present bool) {
	value, count := message.Named(fields, "age")
	if count == 0 {
		return 0, false
	}
	age, valid := parseSeconds(value)
	if !valid || count > 1 {
		return MaxDuration, true
	}
	return age, true
}

// parseSeconds parses a number of seconds. An invalid number is zero.
func parseSeconds(digits []byte) (d time.Duration, ok bool) {
	var n int64
	for _, c := range digits {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = min(n*10+int64(c-'0'), int64(MaxDuration/time.Second))
	}
	return time.Duration(n) * time.Second, len(digits) > 0
}
