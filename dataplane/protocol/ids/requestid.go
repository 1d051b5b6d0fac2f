package ids

import (
	"math/rand/v2"
	"time"
)

// AppendRequestID appends a UUIDv7 (RFC 9562, section 5.7), which sorts by time: by milliseconds,
// and then by 1/4096 of them (section 6.2, method 3).
func AppendRequestID(dst []byte, now time.Time) []byte {
	ns := uint64(now.UnixNano())
	b := rand.Uint64()
	ms := ns / 1e6
	a := ns % 1e6 << 12 / 1e6
	const version, variant = 0x7000, 0x80000000
	var id [36]byte
	putHex(id[:], uint32(ms>>16))
	putHex(id[9:], uint32(ms)<<16|version|uint32(a)&0x0fff)
	copy(id[14:], id[13:17])
	putHex(id[19:], variant|uint32(b>>32)&0x3fffffff)
	copy(id[24:], id[23:27])
	putHex(id[28:], uint32(b))
	id[8], id[13], id[18], id[23] = '-', '-', '-', '-'
	return append(dst, id[:]...)
}

// ValidRequestID reports whether a client's id may be kept: 1 to 128 bytes of
// [A-Za-z0-9._-].
func ValidRequestID(id []byte) bool {
	for _, c := range id {
		switch {
		case 'a' <= c|0x20 && c|0x20 <= 'z', '0' <= c && c <= '9', c == '.', c == '_', c == '-':
		default:
			return false
		}
	}
	return len(id) > 0 && len(id) <= 128
}
