package grpc

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
)

// WebFormat is the form in which a web page makes a gRPC call. Browsers can't read trailers, so gRPC-Web has them in the
// last message of the body.
type WebFormat uint8

// The formats of gRPC-Web.
const (
	NotWeb    WebFormat = iota
	WebBinary           // application/grpc-web
	WebText             // application/grpc-web-text: the body is base64, in parts that are padded each
)

const webName, webTextSuffix = "application/grpc-web", "-text"

// ParseWebContentType returns the format that contentType names, and gRPC's name for the same messages.
func ParseWebContentType(contentType []byte) (format WebFormat, native []byte) {
	if len(contentType) < len(webName) || !bytes.EqualFold(contentType[:len(webName)], []byte(webName)) {
		return NotWeb, nil
	}
	messages, isText := bytes.CutPrefix(contentType[len(webName):], []byte(webTextSuffix))
	native = append([]byte("application/grpc"), messages...)
	switch {
	case !IsContentType(native):
		return NotWeb, nil
	case isText:
		return WebText, native
	}
	return WebBinary, native
}

// ContentType returns f's name for messages that gRPC calls native.
func (f WebFormat) ContentType(native []byte) []byte {
	name := []byte(webName)
	if f == WebText {
		name = append(name, webTextSuffix...)
	}
	return append(name, native[len("application/grpc"):]...)
}

// Encode returns a part of the body in the form of f.
func (f WebFormat) Encode(part []byte) []byte {
	if f != WebText {
		return part
	}
	return base64.StdEncoding.AppendEncode(nil, part)
}

// WebTrailers returns the last message of a response, which has the lines of the trailers.
func WebTrailers(lines []byte) []byte {
	const isTrailers = 0x80
	return append(binary.BigEndian.AppendUint32([]byte{isTrailers}, uint32(len(lines))), lines...)
}

// DecodeWebText returns the messages in a body of WebText, in which padding may come in the middle.
func DecodeWebText(text []byte) (messages []byte, err error) {
	const group = 4
	for len(text) > 0 && err == nil {
		end := len(text)
		if padding := bytes.IndexByte(text, '='); padding >= 0 {
			end = min(end, (padding/group+1)*group)
		}
		messages, err = base64.StdEncoding.AppendDecode(messages, text[:end])
		text = text[end:]
	}
	return messages, err
}
