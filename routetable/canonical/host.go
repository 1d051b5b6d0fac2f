package canonical

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
)

// ErrHost is what is wrong with a host. Errors of ParseHost wrap it.
var ErrHost = errors.New("invalid host")

// ParseHost reads a Host field or the authority of a target: a name, an IPv4
// address or an IPv6 address in brackets, with or without a port. The canonical
// host is appended to dst: lower case, without the dot of a rooted name and
// without port; an IPv6 address in its shortest form, in brackets. port is 0
// where none is given. Refused is everything else, user information, lists,
// escapes, zones and bytes outside ASCII included.
func ParseHost(dst, raw []byte) (host []byte, port int, err error) {
	if len(raw) > 0 && raw[0] == '[' {
		return parseBracketed(dst, raw)
	}
	name, rest, hasPort := bytes.Cut(raw, []byte{':'})
	if hasPort {
		if port, err = parsePort(rest); err != nil {
			return nil, 0, err
		}
	}
	name = bytes.TrimSuffix(name, []byte{'.'})
	if len(name) == 0 || len(name) > 253 || name[len(name)-1] == '.' {
		return nil, 0, fmt.Errorf("%w: empty label, or longer than 253 bytes", ErrHost)
	}
	start := len(dst)
	dst = append(dst, name...)
	canonical := dst[start:]
	last := 0 // where the last label begins
	for i, c := range canonical {
		switch {
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9', c == '-', c == '_':
		case 'A' <= c && c <= 'Z':
			canonical[i] = c | 0x20
		case c == '.' && i > last:
			last = i + 1
		default:
			return nil, 0, fmt.Errorf("%w: byte %#02x", ErrHost, c)
		}
	}
	if isNumber(canonical[last:]) && !isDottedQuad(canonical) {
		return nil, 0, fmt.Errorf("%w: not an IPv4 address", ErrHost)
	}
	return dst, port, nil
}

// isNumber reports whether the last label of a name is a number, in decimal or behind 0x.
// Some resolvers read such a name, like 127.1 or 0x7f000001, as an address.
func isNumber(label []byte) bool {
	hex := len(label) > 1 && label[0] == '0' && label[1] == 'x'
	if hex {
		label = label[2:]
	}
	for _, c := range label {
		if (c < '0' || c > '9') && (!hex || Unhex(c) < 0) {
			return false
		}
	}
	return true
}

// isDottedQuad reports whether name is four decimal numbers up to 255, without
// leading zeros.
func isDottedQuad(name []byte) bool {
	dots := 0
	digits := 0
	n := 0
	for _, c := range name {
		switch {
		case '0' <= c && c <= '9' && (digits == 0 || n > 0):
			digits++
			n = 10*n + int(c-'0')
			if n > 255 {
				return false
			}
		case c == '.' && digits > 0:
			dots++
			digits = 0
			n = 0
		default:
			return false
		}
	}
	return dots == 3 && digits > 0
}

func parseBracketed(dst, raw []byte) (host []byte, port int, err error) {
	end := bytes.IndexByte(raw, ']')
	if end < 0 {
		return nil, 0, fmt.Errorf("%w: bracket left open", ErrHost)
	}
	ip, err := netip.ParseAddr(string(raw[1:end]))
	if err != nil || !ip.Is6() || ip.Zone() != "" {
		return nil, 0, fmt.Errorf("%w: not an IPv6 address", ErrHost)
	}
	if rest := raw[end+1:]; len(rest) > 0 {
		if rest[0] != ':' {
			return nil, 0, fmt.Errorf("%w: %q after the address", ErrHost, rest)
		}
		if port, err = parsePort(rest[1:]); err != nil {
			return nil, 0, err
		}
	}
	dst = append(dst, '[')
	dst = ip.AppendTo(dst)
	return append(dst, ']'), port, nil
}

func parsePort(digits []byte) (int, error) {
	port := 0
	for _, c := range digits {
		if c < '0' || c > '9' {
			return 0, fmt.Errorf("%w: bad port", ErrHost)
		}
		port = port*10 + int(c-'0')
		if port > 65535 {
			return 0, fmt.Errorf("%w: bad port", ErrHost)
		}
	}
	if len(digits) == 0 || port == 0 {
		return 0, fmt.Errorf("%w: bad port", ErrHost)
	}
	return port, nil
}
