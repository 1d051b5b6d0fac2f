package dataplane

import (
	"bufio"
	"io"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// chunkReader reads the chunked body of a request.
type chunkReader struct {
	message.ChunkDecoder
	in        *bufio.Reader
	remaining int64 // unread bytes of the current chunk
}

// reset prepares for another body, from in.
func (c *chunkReader) reset(in *bufio.Reader) {
	c.Reset(false)
	c.in = in
	c.remaining = 0
}

// Read returns io.EOF once the last chunk and the trailers have been read.
func (c *chunkReader) Read(p []byte) (int, error) {
	for c.remaining == 0 && !c.Ended {
		line, err := c.line()
		if err != nil {
			return 0, message.UnexpectedEOF(err)
		}
		if c.remaining, err = c.Line(line); err != nil {
			return 0, err
		}
	}
	if c.Ended {
		return 0, io.EOF
	}
	n, err := c.in.Read(p[:min(int64(len(p)), c.remaining)])
	c.remaining -= int64(n)
	return n, message.UnexpectedEOF(err)
}

// line returns the next line without its CRLF, valid until the next read.
func (c *chunkReader) line() ([]byte, error) {
	line, err := c.in.ReadSlice('\n')
	switch n := len(line); {
	case err != nil:
		return nil, err // also if the line is too long
	case n < 2 || line[n-2] != '\r':
		return nil, message.ErrChunk
	default:
		return line[:n-2], nil
	}
}
