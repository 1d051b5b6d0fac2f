// Package message implements the syntax of HTTP messages: headers, body framing, and the lines of
// HTTP/1.1 (RFC 9110, RFC 9112).
//
// Its parsers work on bytes, and do not use sockets, read the clock or allocate. They are strict, to
// prevent request smuggling: input that two parsers could read differently is an error. The code for
// clients, for endpoints and for both versions of HTTP shares them.
//
// fields.go handles headers, framing.go the length of bodies, and chunk.go the chunked encoding.
// statusline.go and trailers.go handle the first and last lines of a message. text.go has functions for
// ASCII text, and query.go for the parameters of a query.
package message
