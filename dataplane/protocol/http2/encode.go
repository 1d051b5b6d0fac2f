package http2

import (
	"strconv"

	"golang.org/x/net/http2/hpack"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Header blocks are encoded with HPACK's static table only (RFC 7541, appendix A). That needs no
// memory per connection, and a block can be made before its connection is chosen.

// AppendRequest appends the pseudo-header fields of a request. protocol is that of an extended
// CONNECT (RFC 8441), else empty.
func AppendRequest(b []byte, method, scheme string, authority, path []byte, protocol string) []byte {
	switch method {
	case "GET":
		b = append(b, 0x80|2)
	case "POST":
		b = append(b, 0x80|3)
	default:
		b = appendText(append(b, 2), method)
	}
	if scheme == "https" {
		b = append(b, 0x80|7)
	} else {
		b = append(b, 0x80|6)
	}
	b = appendText(append(b, 1), authority)
	b = appendText(append(b, 4), path)
	if protocol != "" {
		b = appendText(appendText(append(b, 0), ":protocol"), protocol)
	}
	return b
}

// AppendStatus appends the pseudo-header field of a response.
func AppendStatus(b []byte, status int) []byte {
	for i, common := range [...]int{200, 204, 206, 304, 400, 404, 500} {
		if status == common {
			return append(b, 0x80|byte(8+i))
		}
	}
	var digits [3]byte
	return appendText(append(b, 8), strconv.AppendInt(digits[:0], int64(status), 10))
}

// AppendField appends a field, with its name in lower case.
func AppendField(b, name, value []byte) []byte { return AppendValue(AppendName(b, name), value) }

// AppendLength appends the field Content-Length.
func AppendLength(b []byte, length int64) []byte {
	var digits [20]byte
	return appendText(appendInteger(b, 0, 4, 28), strconv.AppendInt(digits[:0], length, 10))
}

// AppendValue appends the value of a field after its name.
func AppendValue(b, value []byte) []byte { return appendText(b, value) }

// AppendName appends the name of a field, in lower case. AppendValue must follow.
func AppendName(b, name []byte) []byte {
	const neverIndexed = 0x10 // nor by later proxies: an attacker who can add fields could find the value by the compressed size
	begin := len(b)
	b = message.AppendLower(appendInteger(append(b, 0), 0, 7, len(name)), name)
	switch at := staticName(b[len(b)-len(name):]); at {
	case 0:
		return b
	case 23, 32, 55: // authorization, cookie, set-cookie
		return appendInteger(b[:begin], neverIndexed, 4, at)
	default:
		return appendInteger(b[:begin], 0, 4, at)
	}
}

// appendText appends a string literal.
func appendText[T string | []byte](b []byte, text T) []byte {
	return append(appendInteger(b, 0, 7, len(text)), text...)
}

// appendInteger appends n with a prefix of the given number of bits; the other bits are those of
// first (RFC 7541, section 5.1).
func appendInteger(b []byte, first byte, bits, n int) []byte {
	most := 1<<bits - 1
	if n < most {
		return append(b, first|byte(n))
	}
	b = append(b, first|byte(most))
	for n -= most; n >= 128; n >>= 7 {
		b = append(b, byte(n)|128)
	}
	return append(b, byte(n))
}

// staticName returns the index of a name in the static table; 0 if it is not there.
func staticName(name []byte) int {
	if len(name) == 0 {
		return 0
	}
	if known := &staticNames[staticSlot(name)]; known.name == string(name) {
		return known.index
	}
	return 0
}

// staticSlot returns where a name stands in staticNames. No two names of the static table have the same place.
func staticSlot[T string | []byte](name T) uint8 {
	return uint8(len(name))*8 + name[0]*34 + name[len(name)-1]
}

// staticNames has the names of the static table, which package hpack knows, without pseudo-header fields.
var staticNames = findStaticNames()

type indexedName struct {
	name  string
	index int
}

func findStaticNames() (all [256]indexedName) {
	for index := 15; index <= 61; index++ {
		fields, _ := hpack.NewDecoder(0, nil).DecodeFull([]byte{0x80 | byte(index)})
		name := fields[0].Name
		all[staticSlot(name)] = indexedName{name, index}
	}
	return all
}
