package message

import "errors"

// ErrHeadTooLarge means that the headers of an endpoint's response are larger than the gateway accepts.
var ErrHeadTooLarge = errors.New("response headers too large")
