package ids

import "encoding/binary"

// putHex writes v to dst as 8 lower-case hexadecimal digits. It works on all of them at
// once, one in each byte of a word: ids are made for every request.
func putHex(dst []byte, v uint32) {
	const each = 0x0101010101010101 // repeats a byte eight times, as a factor
	digits := uint64(v)
	digits = (digits<<16 | digits) & 0x0000ffff0000ffff
	digits = (digits<<8 | digits) & 0x00ff00ff00ff00ff
	digits = (digits<<4 | digits) & (0x0f * each)
	letters := (digits + 6*each) >> 4 & each // 1 where a digit is above 9
	binary.BigEndian.PutUint64(dst, digits+'0'*each+letters*('a'-'0'-10))
}
