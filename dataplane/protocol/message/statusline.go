package message

import (
	"bytes"
	"errors"
	"net/http"
	"strconv"
)

// ErrResponse means that a response is not valid HTTP.
var ErrResponse = errors.New("malformed response")

// okLine is the line that most responses begin with, which need not be taken apart.
const okLine = "HTTP/1.1 200 OK\r\n"

// ParseStatusLine parses the line "HTTP/1.1 200 reason" at the start of block, and returns the
// bytes after it.
func ParseStatusLine(block []byte) (status int, http10 bool, rest []byte, err error) {
	if len(block) >= len(okLine) && string(block[:len(okLine)]) == okLine {
		return 200, false, block[len(okLine):], nil
	}
	end := bytes.IndexByte(block, '\n')
	if end < 1 || block[end-1] != '\r' {
		return 0, false, nil, ErrResponse
	}
	line := block[:end-1]
	if len(line) < 12 || !bytes.HasPrefix(line, []byte("HTTP/1.")) {
		return 0, false, nil, ErrResponse
	}
	isKnownVersion := line[7] == '0' || line[7] == '1'
	isStatusDelimited := line[8] == ' ' && (len(line) == 12 || line[12] == ' ')
	if !isKnownVersion || !isStatusDelimited {
		return 0, false, nil, ErrResponse
	}
	for _, c := range line[9:12] {
		if c < '0' || c > '9' {
			return 0, false, nil, ErrResponse
		}
		status = status*10 + int(c-'0')
	}
	if status < 100 || status > 999 {
		return 0, false, nil, ErrResponse
	}
	for _, c := range line[12:] {
		if c == '\r' || c == 0 {
			return 0, false, nil, ErrResponse
		}
	}
	return status, line[7] == '0', block[end+1:], nil
}

// Reason returns the reason in a line that ParseStatusLine has accepted, which still has its CRLF.
func Reason(line []byte) []byte {
	const before = len("HTTP/1.1 200 ")
	return line[min(before, len(line)-2) : len(line)-2]
}

// AppendStatusLine appends the first line of a response, with the usual reason.
func AppendStatusLine(b []byte, status int) []byte { return AppendStatusLineReason(b, status, nil) }

// AppendStatusLineReason appends the first line of a response. Without a reason that can be sent it has the usual one.
func AppendStatusLineReason(b []byte, status int, reason []byte) []byte {
	if status == 200 && (len(reason) == 0 || string(reason) == "OK") {
		return append(b, okLine...)
	}
	b = append(b, "HTTP/1.1 "...)
	b = append(strconv.AppendInt(b, int64(status), 10), ' ')
	if len(reason) > 0 && IsFieldValue(reason) {
		b = append(b, reason...)
	} else {
		b = append(b, http.StatusText(status)...)
	}
	return append(b, "\r\n"...)
}
