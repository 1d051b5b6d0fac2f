package upstream

import (
	"errors"
	"os"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// IsClosed reports whether err means that the connection was closed.
func IsClosed(err error) bool {
	return !errors.Is(err, os.ErrDeadlineExceeded) &&
		!errors.Is(err, message.ErrResponse) &&
		!errors.Is(err, message.ErrField)
}
