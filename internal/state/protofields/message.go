package protofields

import (
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// A Message has pointers to the fields of a struct, each at the index that is its number. They may
// be *string, *[]byte, *bool, integers that are not negative, and *float64, which is sent as a
// float that is neither negative nor infinite. Zero fields are not sent.
type Message []any

// Append appends the encoding of m to b, with texts of at most most bytes.
func (m Message) Append(b []byte, most int) []byte {
	for i, field := range m {
		num := protowire.Number(i)
		switch v := field.(type) {
		case *string:
			if text := strings.ToValidUTF8((*v)[:min(len(*v), most)], ""); text != "" {
				b = protowire.AppendString(protowire.AppendTag(b, num, protowire.BytesType), text)
			}
		case *[]byte:
			if len(*v) > 0 {
				b = protowire.AppendBytes(protowire.AppendTag(b, num, protowire.BytesType), *v)
			}
		case *float64:
			if *v > 0 {
				b = protowire.AppendTag(b, num, protowire.Fixed32Type)
				b = protowire.AppendFixed32(b, math.Float32bits(float32(min(*v, math.MaxFloat32))))
			}
		default:
			b = AppendNumber(b, num, number(field))
		}
	}
	return b
}

func number(field any) uint64 {
	switch v := field.(type) {
	case *bool:
		return protowire.EncodeBool(*v)
	case *int:
		return uint64(max(*v, 0))
	case *int64:
		return uint64(max(*v, 0))
	case *uint8:
		return uint64(*v)
	case *uint32:
		return uint64(*v)
	case *uint64:
		return *v
	}
	return 0
}

// Read sets the fields of m to those of an encoded message. It skips unknown ones, which newer versions
// have. What m has of *[]byte shares memory with data.
func (m Message) Read(data []byte, most int) error {
	for f, err := range All(data) {
		if err == nil {
			err = m.Set(f, most)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Set sets the field of m that has the number of f, if there is one. It returns an error for another type, a
// text of more than most bytes and a number that does not fit.
func (m Message) Set(f Field, most int) error {
	if int(f.Num) >= len(m) || m[f.Num] == nil {
		return nil
	}
	typ := protowire.VarintType
	largest := uint64(math.MaxUint64)
	switch v := m[f.Num].(type) {
	case *string:
		typ = protowire.BytesType
		if len(f.Bytes) > most || !utf8.Valid(f.Bytes) {
			return fmt.Errorf("field %d: %w", f.Num, ErrMalformed)
		}
		*v = string(f.Bytes)
	case *[]byte:
		typ = protowire.BytesType
		*v = f.Bytes
	case *float64:
		typ = protowire.Fixed32Type
		largest = uint64(math.Float32bits(math.MaxFloat32)) // larger bit patterns are negative, infinite or NaN
		*v = float64(math.Float32frombits(uint32(f.Number)))
	case *bool:
		*v = f.Number == 1
		largest = 1
	case *int:
		*v = int(min(f.Number, math.MaxInt32)) // a count so large is as good
	case *int64:
		*v = int64(f.Number)
		largest = math.MaxInt64
	case *uint8:
		*v = uint8(f.Number)
		largest = math.MaxUint8
	case *uint32:
		*v = uint32(f.Number)
		largest = math.MaxUint32
	case *uint64:
		*v = f.Number
	}
	if f.Type != typ || f.Number > largest {
		return fmt.Errorf("field %d: %w", f.Num, ErrMalformed)
	}
	return nil
}

// AppendNumber appends a varint field, unless n is zero.
func AppendNumber(b []byte, num protowire.Number, n uint64) []byte {
	if n == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, num, protowire.VarintType), n)
}
