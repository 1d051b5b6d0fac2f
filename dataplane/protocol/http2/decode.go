package http2

import (
	"unsafe"

	"golang.org/x/net/http2/hpack"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// Head has the fields of a request, a response or a trailer section. Its bytes are read-only.
type Head struct {
	Method, Scheme, Authority, Path []byte // set in a request
	Protocol                        []byte // set in an extended CONNECT; otherwise nil
	Status                          int    // set in a response
	Fields                          []message.Field
	TooLarge                        bool // there were more fields than allowed
	Forbidden                       bool // there are fields that HTTP/2 forbids, such as Connection
}

// headDecoder decodes header blocks.
type headDecoder struct {
	hpack *hpack.Decoder
	limit int // bytes of a head

	readsResponses bool // only the size of a response is limited, and not the number of its fields

	head         Head // the current block's head; its Fields are reused for the next block
	size         int
	malformed    string // reason; empty = it is valid
	cookieAt     int    // index in Fields of Cookie, plus 1; 0 = there is none
	cookieCopied bool   // several Cookie fields were joined into a copy
	pseudoFields uint8  // pseudo-header fields of the block
}

const (
	seenMethod = 1 << iota
	seenScheme
	seenAuthority
	seenPath
	seenProtocol
	seenStatus
)

func newHeadDecoder(limit int, readsResponses bool) *headDecoder {
	d := &headDecoder{limit: limit, readsResponses: readsResponses}
	d.hpack = hpack.NewDecoder(4096, d.add)
	return d
}

// decode decodes a complete block. The head is valid until the next call; its Fields must be
// copied. An error ends the connection, since the state of the HPACK table is lost.
func (d *headDecoder) decode(block []byte) (*Head, error) {
	d.head = Head{Fields: d.head.Fields[:0]}
	d.size = 0
	d.malformed = ""
	d.cookieAt = 0
	d.cookieCopied = false
	d.pseudoFields = 0
	if _, err := d.hpack.Write(block); err != nil {
		return nil, connError{CompressionError, "compression"}
	}
	if err := d.hpack.Close(); err != nil {
		return nil, connError{CompressionError, "compression"}
	}
	return &d.head, nil
}

// unsafeBytes returns the bytes of s, which must not be written to.
func unsafeBytes(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// add handles a decoded field.
func (d *headDecoder) add(f hpack.HeaderField) {
	d.size += len(f.Name) + len(f.Value) + 32 // as in RFC 9113, section 6.5.2
	if d.size > d.limit {
		d.head.TooLarge = true
	}
	if len(f.Name) > 0 && f.Name[0] == ':' {
		d.addPseudo(f.Name, f.Value)
		return
	}
	if d.head.TooLarge || d.malformed != "" {
		return
	}
	name := unsafeBytes(f.Name)
	value := message.TrimBlanks(unsafeBytes(f.Value))
	if !isFieldName(name) || !message.IsFieldValue(value) {
		d.malformed = "field"
		return
	}
	id := message.Identify(name)
	switch id {
	case message.Connection, message.TransferEncoding, message.Upgrade:
		d.head.Forbidden = true
	case message.HopByHop:
		d.head.Forbidden = d.head.Forbidden || f.Name == "keep-alive" || f.Name == "proxy-connection"
	case message.TE:
		d.head.Forbidden = d.head.Forbidden || f.Value != "trailers"
	case message.Other:
		if f.Name == "cookie" && d.joinCookie(value) {
			return
		}
	}
	if !d.readsResponses && len(d.head.Fields) > message.MaxFields {
		return // one more than allowed shows that there were too many
	}
	d.head.Fields = append(d.head.Fields, message.Field{Name: name, Value: value, ID: id})
}

// joinCookie joins the fields into which clients may split Cookie (RFC 9113, section 8.2.3). It
// reports whether value was added to an earlier field.
func (d *headDecoder) joinCookie(value []byte) bool {
	if d.cookieAt == 0 {
		d.cookieAt = len(d.head.Fields) + 1
		return false
	}
	cookie := &d.head.Fields[d.cookieAt-1].Value
	if !d.cookieCopied {
		d.cookieCopied = true
		// The value is still the decoder's string, so it has to be copied.
		*cookie = append(make([]byte, 0, 2*(len(*cookie)+len(value)+2)), *cookie...)
	}
	*cookie = append(append(*cookie, "; "...), value...)
	return true
}

func (d *headDecoder) addPseudo(name, value string) {
	h := &d.head
	bit := uint8(0)
	switch name {
	case ":method":
		h.Method = unsafeBytes(value)
		bit = seenMethod
	case ":scheme":
		h.Scheme = unsafeBytes(value)
		bit = seenScheme
	case ":authority":
		h.Authority = unsafeBytes(value)
		bit = seenAuthority
	case ":path":
		h.Path = unsafeBytes(value)
		bit = seenPath
	case ":protocol":
		h.Protocol = unsafeBytes(value)
		bit = seenProtocol
	case ":status":
		bit = seenStatus
		for _, c := range unsafeBytes(value) {
			if c < '0' || c > '9' || len(value) != 3 {
				d.malformed = "status"
				return
			}
			h.Status = 10*h.Status + int(c-'0')
		}
	}
	isMisplaced := d.pseudoFields&bit != 0 || len(h.Fields) > 0 // repeated, or after a regular field
	if bit == 0 || isMisplaced || !message.IsFieldValue(unsafeBytes(value)) {
		d.malformed = "pseudo-header"
	}
	d.pseudoFields |= bit
}

// checkRequest returns why the head of a request is malformed; empty if it is valid.
func (d *headDecoder) checkRequest() string {
	const all = seenMethod | seenScheme | seenPath
	switch {
	case d.malformed != "":
		return d.malformed
	case d.pseudoFields&seenStatus != 0, d.pseudoFields&seenMethod == 0, d.pseudoFields&seenProtocol != 0:
		return "pseudo-header"
	case string(d.head.Method) == "CONNECT":
		if d.pseudoFields != seenMethod|seenAuthority {
			return "pseudo-header"
		}
	case d.pseudoFields&all != all || len(d.head.Path) == 0:
		return "pseudo-header"
	}
	return ""
}

// isFieldName reports whether name is valid in HTTP/2: a token without capitals.
func isFieldName(name []byte) bool {
	for _, c := range name {
		if ('A' <= c && c <= 'Z') || !message.IsTokenByte(c) {
			return false
		}
	}
	return len(name) > 0
}
