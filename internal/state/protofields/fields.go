// Package protofields reads protobuf messages field by field, without generated code.
package protofields

import (
	"errors"
	"fmt"
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
)

// ErrMalformed is wrapped by the errors of All.
var ErrMalformed = errors.New("malformed")

// A Field is one field of a message.
type Field struct {
	Num    protowire.Number
	Type   protowire.Type
	Number uint64 // the value of a varint, fixed32 or fixed64
	Bytes  []byte // the value of a string, bytes or message; shares memory with the message
	Raw    []byte // the whole field as encoded, to forward one that this version does not know
}

// All yields the fields of a message. At the first malformed one it yields an error and
// stops. A group is yielded without its content.
func All(message []byte) iter.Seq2[Field, error] {
	return func(yield func(Field, error) bool) {
		for b := message; len(b) > 0; {
			num, typ, n := protowire.ConsumeTag(b)
			if n < 0 {
				yield(Field{}, fmt.Errorf("tag: %w", ErrMalformed))
				return
			}
			size := protowire.ConsumeFieldValue(num, typ, b[n:])
			if size < 0 {
				yield(Field{}, fmt.Errorf("field %d: %w", num, ErrMalformed))
				return
			}
			f := Field{Num: num, Type: typ, Raw: b[:n+size]}
			value := b[n : n+size]
			switch typ {
			case protowire.VarintType:
				f.Number, _ = protowire.ConsumeVarint(value)
			case protowire.Fixed32Type:
				u, _ := protowire.ConsumeFixed32(value)
				f.Number = uint64(u)
			case protowire.Fixed64Type:
				f.Number, _ = protowire.ConsumeFixed64(value)
			case protowire.BytesType:
				f.Bytes, _ = protowire.ConsumeBytes(value)
			}
			if !yield(f, nil) {
				return
			}
			b = b[n+size:]
		}
	}
}
