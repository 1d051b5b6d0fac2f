package message

import (
	"bytes"
	"errors"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// ErrChunk means that the framing of a chunk is not valid.
var ErrChunk = errors.New("malformed chunk")

// ParseChunkSize parses the line before a chunk, without its CRLF: the size of the chunk, and
// extensions, which are ignored.
func ParseChunkSize(line []byte) (int64, error) {
	size, extension := CutByte(line, ';')
	size = bytes.TrimRight(size, " \t")
	for _, c := range extension {
		if (c < ' ' && c != '\t') || c == 0x7f {
			return 0, ErrChunk
		}
	}
	if len(size) == 0 || len(size) > 15 {
		return 0, ErrChunk
	}
	var n int64
	for _, c := range size {
		digit := canonical.Unhex(c)
		if digit < 0 {
			return 0, ErrChunk
		}
		n = n<<4 | int64(digit)
	}
	return n, nil
}

// maxTrailers is the largest size of a trailer section, in bytes.
const maxTrailers = 8 << 10

// ChunkDecoder decodes the framing of a chunked body (RFC 9112, section 7.1) line by line, for
// requests and responses. It is strict, to prevent request smuggling: the caller must accept only CRLF
// as the end of a line of a request, and chunk extensions must not contain control characters. Extensions are
// dropped. The zero value is ready for the body of a request.
type ChunkDecoder struct {
	Trailers []Field // valid when Ended
	Ended    bool    // the trailer section was read

	response bool
	expected chunkLine
	text     []byte // the trailer section as received
}

// chunkLine is the kind of line that a ChunkDecoder expects.
type chunkLine uint8

const (
	chunkSize chunkLine = iota
	chunkEnd            // the CRLF after the data of a chunk
	trailerField
)

// Reset prepares d for another body, keeping its memory.
func (d *ChunkDecoder) Reset(response bool) {
	*d = ChunkDecoder{response: response, text: d.text[:0], Trailers: d.Trailers[:0]}
}

// Line decodes the next line, without its CRLF. If it begins a chunk, size is the number of bytes of
// data that follow before the next line.
func (d *ChunkDecoder) Line(line []byte) (size int64, err error) {
	switch d.expected {
	case chunkEnd:
		d.expected = chunkSize
		if len(line) > 0 {
			return 0, ErrChunk
		}
		return 0, nil
	case trailerField:
		return 0, d.trailer(line)
	case chunkSize:
	}
	size, err = ParseChunkSize(line)
	d.expected = chunkEnd
	if size == 0 {
		d.expected = trailerField
	}
	return size, err
}

// trailer collects a line of the trailer section, and parses the section at its end. In a request,
// fields that frame a message are an error there; AppendTrailers drops those of responses.
func (d *ChunkDecoder) trailer(line []byte) error {
	d.text = append(append(d.text, line...), "\r\n"...)
	if len(d.text) > maxTrailers {
		return ErrField
	}
	if len(line) > 0 {
		return nil
	}
	most := MaxFields
	if d.response {
		most = len(d.text)
	}
	var err error
	if d.Trailers, err = parseFields(d.Trailers, d.text, most); err != nil {
		return err
	}
	for i := range d.Trailers {
		switch d.Trailers[i].ID {
		case ContentLength, TransferEncoding, Host, Trailer:
			if !d.response {
				return ErrField
			}
		}
	}
	d.Ended = true
	return nil
}

// HasData reports whether buffered, which begins with the next line, has data of the next chunk or
// the line after it.
func (d *ChunkDecoder) HasData(buffered []byte) bool {
	_, next := CutByte(buffered, '\n')
	if d.expected == chunkEnd {
		_, next = CutByte(next, '\n')
	}
	return len(next) > 0
}
