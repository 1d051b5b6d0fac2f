// Package headlimit has the error that HTTP/1.1 and HTTP/2 share for oversized response headers.
package message

import "errors"

// ErrExceeded means that the headers of an endpoint's response are larger than the gateway accepts.
var ErrHeadTooLarge = errors.New("response headers too large")
