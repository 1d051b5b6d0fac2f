package event

import (
	"strconv"
	"strings"
)

// HeaderValue returns s unchanged if an HTTP or NATS header can carry it. Otherwise it percent-encodes the control
// characters and the spaces at either end. It encodes nothing else, because most CloudEvents SDKs do not decode headers.
func HeaderValue(s string) string {
	return escape(s, func(i int) bool {
		inner := i > 0 && i < len(s)-1
		isVisible := s[i] > ' ' && s[i] != 0x7f
		isBlank := s[i] == ' ' || s[i] == '\t'
		return isVisible || (inner && isBlank)
	})
}

// Escape percent-encodes everything but visible ASCII, so that Unescape restores any bytes.
func Escape(s string) string {
	return escape(s, func(i int) bool {
		isVisible := s[i] > ' ' && s[i] <= '~'
		return isVisible && s[i] != '"' && s[i] != '%'
	})
}

// escape percent-encodes the bytes of s for whose index keep returns false.
func escape(s string, keep func(int) bool) string {
	i := 0
	for i < len(s) && keep(i) {
		i++
	}
	if i == len(s) {
		return s
	}
	const hex = "0123456789ABCDEF"
	var b strings.Builder
	b.WriteString(s[:i])
	for ; i < len(s); i++ {
		c := s[i]
		if keep(i) {
			b.WriteByte(c)
		} else {
			b.Write([]byte{'%', hex[c>>4], hex[c&15]})
		}
	}
	return b.String()
}

// Unescape reads what Escape has written. What is no escape stays as it is: others write a bare %.
func Unescape(s string) string {
	i := strings.IndexByte(s, '%')
	if i < 0 {
		return s
	}
	b := append(make([]byte, 0, len(s)), s[:i]...)
	for ; i < len(s); i++ {
		if s[i] == '%' && i+2 < len(s) {
			if c, err := strconv.ParseUint(s[i+1:i+3], 16, 8); err == nil {
				b = append(b, byte(c))
				i += 2
				continue
			}
		}
		b = append(b, s[i])
	}
	return string(b)
}
