package exchange

import (
	"errors"
	"io"
	"os"
	"slices"

	"github.com/meshgw/meshgw/dataplane/protocol/problem"
)

// MinBodyRate is the lowest average rate of a request body in bytes per second, unless timeouts.idle is
// set. It protects against bodies that are sent slowly on purpose (slowloris).
const MinBodyRate = 240

// ReadSmallBody reads a body of known length into memory.
func (x *Exchange) ReadSmallBody(in io.Reader) *problem.Error {
	x.Scratch.body = slices.Grow(x.Scratch.body[:0], int(x.Length))[:x.Length]
	switch _, err := io.ReadFull(in, x.Scratch.body); {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return problem.Invalid(408, "The request body did not arrive in time.")
	case err != nil:
		return IncompleteBody()
	}
	x.Buffered = x.Scratch.body
	x.Result.BytesIn = x.Length
	return nil
}

// IncompleteBody is the error for a request body that ended early.
func IncompleteBody() *problem.Error { return problem.Invalid(400, "The request body is incomplete.") }
