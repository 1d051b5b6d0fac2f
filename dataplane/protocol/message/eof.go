package message

import (
	"errors"
	"io"
)

// UnexpectedEOF returns io.ErrUnexpectedEOF for io.EOF, and any other error as it is. It is for reads
// within a message, which the end of the connection cuts short.
func UnexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
