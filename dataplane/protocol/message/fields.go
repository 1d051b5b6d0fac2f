package message

import (
	"bytes"
	"errors"
	"slices"
)

// Field is a header or trailer field. Its bytes are read-only and valid as long as the message.
type Field struct {
	Name, Value []byte
	ID          ID
	line        uint32 // size of the line that Name begins, if AppendTo would write the same; else 0
}

// MaxFields is how many fields a request may have.
const MaxFields = 100

// Errors of ParseFields.
var (
	ErrField         = errors.New("malformed header field")
	ErrTooManyFields = errors.New("more than 100 header fields")
)

// ParseFields appends the fields of a request. block has their lines, which end with an empty one,
// and is not copied. ParseFields is as strict as RFC 9112 allows: only CRLF ends a line, and there
// must be no folding, no space around the name and no control characters.
func ParseFields(fields []Field, block []byte) ([]Field, error) {
	return parseFields(fields, block, MaxFields)
}

func parseFields(fields []Field, block []byte, most int) ([]Field, error) {
	fields, rest, err := cutFields(fields, block, most)
	if err == nil && len(rest) > 0 {
		err = ErrField
	}
	return fields, err
}

// CutFields is like CutRequestFields, for responses. Only the length of b limits the number of fields, because an
// application that deletes many cookies may send hundreds.
func CutFields(fields []Field, b []byte) (all []Field, rest []byte, err error) {
	return cutFields(fields, b, len(b))
}

// CutRequestFields is ParseFields for a block after which more may follow, and returns that.
func CutRequestFields(fields []Field, b []byte) (all []Field, rest []byte, err error) {
	return cutFields(fields, b, MaxFields)
}

func cutFields(fields []Field, b []byte, most int) (all []Field, rest []byte, err error) {
	for !hasLineEnd(b) {
		if len(fields) == cap(fields) {
			fields = slices.Grow(fields, 1)
		}
		size := fields[:len(fields)+1][len(fields)].parse(b)
		switch {
		case size == 0:
			return fields, nil, ErrField
		case len(fields) == most:
			return fields, nil, ErrTooManyFields
		}
		fields = fields[:len(fields)+1]
		b = b[size:]
	}
	return fields, b[2:], nil
}

// parse sets f by the line that b begins with, and returns the size of that line; 0 if it is malformed.
func (f *Field) parse(b []byte) (size int) {
	colon := bytes.IndexByte(b, ':')
	if colon <= 0 {
		return 0
	}
	f.Name = b[:colon]
	var usual bool
	if f.ID, usual = identifyUsual(f.Name); !usual {
		if !IsToken(f.Name) {
			return 0
		}
		f.ID = identifyUnusual(f.Name)
	}
	end := endOfText(b, colon+1)
	if !hasLineEnd(b[end:]) {
		return 0
	}
	text := b[colon+1 : end]
	// Usually, one space precedes the value and no blank follows it.
	if len(text) > 1 && text[0] == ' ' && text[1] > ' ' && text[len(text)-1] > ' ' {
		f.Value = text[1:]
		f.line = uint32(end + 2)
	} else {
		f.Value = TrimBlanks(text)
		f.line = 0
	}
	return end + 2
}

func hasLineEnd(b []byte) bool { return len(b) >= 2 && string(b[:2]) == "\r\n" }

// Find returns the value of the first field with id, and how many there are.
func Find(fields []Field, id ID) (value []byte, count int) {
	for i := range fields {
		if fields[i].ID == id {
			count++
			if count == 1 {
				value = fields[i].Value
			}
		}
	}
	return value, count
}

// AccelRedirect is the name of the field in which a service names a file for its proxy to send.
const AccelRedirect = "x-accel-redirect"

// Named returns the value of the first field called name, which is in lower case, and how many there
// are.
func Named(fields []Field, name string) (value []byte, count int) {
	for i := range fields {
		if EqualFold(fields[i].Name, name) {
			count++
			if count == 1 {
				value = fields[i].Value
			}
		}
	}
	return value, count
}

// DeleteNamed removes the fields called name, which is in lower case.
func DeleteNamed(fields []Field, name string) []Field {
	return slices.DeleteFunc(fields, func(f Field) bool { return EqualFold(f.Name, name) })
}

// Append appends a field with the given name and value.
func Append(fields []Field, name string, value []byte) []Field {
	shared := UnsafeBytes(name) // the bytes of a field are read-only
	return append(fields, Field{Name: shared, Value: value, ID: Identify(shared)})
}

// AppendField appends a field as a line.
func AppendField(b, name, value []byte) []byte {
	b = append(append(b, name...), ": "...)
	return append(append(b, value...), "\r\n"...)
}

// AppendTo appends f as a line. Most fields are forwarded as they came, and copied faster in one
// piece.
func (f *Field) AppendTo(b []byte) []byte {
	begin := len(f.Name) + len(": ")
	if size := int(f.line); size == begin+len(f.Value)+len("\r\n") && len(f.Value) > 0 {
		if line := f.Name[:size]; &line[begin] == &f.Value[0] { // Value was not replaced
			return append(b, line...)
		}
	}
	return AppendField(b, f.Name, f.Value)
}
