package dataplane

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// chunkReader reads the chunked body of a request.
type chunkReader struct {
	message.ChunkDecoder
	in        *bufio.Reader
	remaining int64 // unread bytes of the current chunk
	err       error // what all further reads return
}

// reset prepares for another body, from in.
func (c *chunkReader) reset(in *bufio.Reader) {
	c.Reset(false)
	c.in = in
	c.remaining = 0
	c.err = nil
}

// Read returns io.EOF once the last chunk and the trailers have been read.
func (c *chunkReader) Read(p []byte) (int, error) {
	if err := c.advance(); err != nil {
		return 0, err
	}
	if c.Ended {
		return 0, io.EOF
	}
	n, err := c.in.Read(p[:min(int64(len(p)), c.remaining)])
	c.remaining -= int64(n)
	return n, message.UnexpectedEOF(err)
}

// await waits until Read would not wait. If the connection's deadline passes first, it returns false and loses nothing.
func (c *chunkReader) await() bool {
	err := c.advance()
	if err == nil && !c.Ended {
		_, err = c.in.Peek(1)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	c.err = message.UnexpectedEOF(err)
	return true
}

// advance reads the framing up to the next data, or to the end of the body.
func (c *chunkReader) advance() error {
	for c.err == nil && c.remaining == 0 && !c.Ended {
		line, err := c.line()
		if err != nil {
			return message.UnexpectedEOF(err)
		}
		c.remaining, c.err = c.Line(line)
	}
	return c.err
}

// line returns the next line without its CRLF, valid until the next read. An incomplete line stays in the buffer.
func (c *chunkReader) line() ([]byte, error) {
	for searched := 0; ; {
		buffered, _ := c.in.Peek(c.in.Buffered())
		if i := bytes.IndexByte(buffered[searched:], '\n'); i >= 0 {
			_, _ = c.in.Discard(searched + i + 1) // it cannot fail for buffered bytes
			line, hasCR := bytes.CutSuffix(buffered[:searched+i], []byte("\r"))
			if !hasCR {
				return nil, message.ErrChunk
			}
			return line, nil
		}
		searched = len(buffered)
		if _, err := c.in.Peek(searched + 1); err != nil {
			return nil, err // also if the line is too long
		}
	}
}
