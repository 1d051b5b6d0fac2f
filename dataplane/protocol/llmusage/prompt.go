package llmusage

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	bytesPerToken = 4 // typical of English text

	// FileSize is how many bytes of an image or another file count as text. That makes 2,000 tokens, which is
	// about what providers charge for a large image.
	FileSize = 2000 * bytesPerToken
)

// Prompt estimates the tokens in a request body. The zero value is ready to use.
type Prompt struct {
	scanned   int64 // bytes
	skipped   int64 // the bytes of files beyond their FileSize, and those that escapes add
	run       int64 // the bytes at the end of the scanned bytes that may belong to a file
	isEscaped bool  // the last byte was a backslash
	isBinary  bool  // there was a byte that JSON cannot have, so the rest is an uploaded file

	escapes escapes
}

// Scan reads the next piece of the body. It does not keep the piece.
func (p *Prompt) Scan(piece []byte) {
	p.scanned += int64(len(piece))
	for len(piece) > 0 {
		read := p.scanText(piece)
		if read == 0 {
			read = p.scanFile(piece)
		}
		if read == 0 {
			read = min(len(piece), FileSize)
			p.scanBytes(piece[:read])
		}
		piece = piece[read:]
	}
}

// scanText is a shortcut for scanBytes. It reads bytes that are too few to reach FileSize, and after which no file
// continues, so that only their escapes matter. It returns how many bytes it has read.
func (p *Prompt) scanText(piece []byte) int {
	if p.isBinary || p.run >= FileSize {
		return 0
	}
	text := piece[:min(int64(len(piece)), FileSize-p.run)]
	for len(text) > 0 && !endsFile(text) {
		text = text[:len(text)-1]
	}
	if len(text) == 0 || hasBinary(text) {
		return 0
	}
	p.skipped += p.escapes.scan(text)
	p.run = 0
	p.isEscaped = false
	return len(text)
}

// endsFile reports whether the last byte of text cannot be part of a file in base64.
func endsFile(text []byte) bool {
	last := text[len(text)-1]
	if last == '\\' || last == '/' {
		return false
	}
	return !isBase64(last) || (len(text) > 1 && text[len(text)-2] == '\\')
}

// hasBinary reports whether text has a byte below the tab.
func hasBinary(text []byte) bool {
	const eachByte = 0x0101010101010101
	// The subtraction sets the high bit of a byte that is too small, and the mask clears it for bytes outside ASCII.
	below := func(b []byte) uint64 {
		word := binary.LittleEndian.Uint64(b)
		return (word - '\t'*eachByte) &^ word
	}
	var found uint64
	for ; len(text) >= 32; text = text[32:] {
		found |= below(text) | below(text[8:]) | below(text[16:]) | below(text[24:])
	}
	for _, c := range text {
		if c < '\t' {
			return true
		}
	}
	return found&(0x80*eachByte) != 0
}

// scanFile is a shortcut for scanBytes inside a file that has reached FileSize. It returns how many bytes it has read.
func (p *Prompt) scanFile(piece []byte) (read int) {
	switch {
	case p.run < FileSize:
	case p.isBinary:
		read = len(piece)
	case !p.isEscaped && p.escapes.length == 0:
		for read < len(piece) && isBase64(piece[read]) {
			read++
		}
	}
	p.run += int64(read)
	p.skipped += int64(read)
	return read
}

func (p *Prompt) scanBytes(piece []byte) {
	for _, c := range piece {
		switch {
		case p.isBinary, c < '\t':
			p.isBinary = true
			p.run++
		case c == '\\': // some encoders escape the slashes of base64
		case isBase64(c) && (!p.isEscaped || c == '/'):
			p.run++
		default:
			p.run = 0
		}
		p.isEscaped = c == '\\'
		saved := p.escapes.next(c)
		if p.run > FileSize {
			p.skipped++
		} else if !p.isBinary {
			p.skipped += saved
		}
	}
}

// escapes follows the escapes of JSON strings, so that a text costs the same however it is encoded.
type escapes struct {
	length int  // of the unfinished escape
	code   rune // the digits of an unfinished \u escape
}

// scan is like next for each byte of text, and returns the sum.
func (e *escapes) scan(text []byte) (saved int64) {
	for len(text) > 0 {
		read := 1
		switch {
		case e.length == 0 && text[0] != '\\':
			if read = bytes.IndexByte(text, '\\'); read < 0 {
				return saved
			}
		case e.length > 0, len(text) < unicodeEscape: // the escape may span two pieces
			saved += e.next(text[0])
		case text[1] == 'u':
			saved += savedBy(digit(text[2])<<12 | digit(text[3])<<8 | digit(text[4])<<4 | digit(text[5]))
			read = unicodeEscape
		default:
			saved++
			read = len(`\n`)
		}
		text = text[read:]
	}
	return saved
}

const unicodeEscape = len(`\u0000`)

// next reads a byte. If that ends an escape, it returns by how many bytes the escape is longer than its text.
func (e *escapes) next(c byte) (saved int64) {
	switch {
	case e.length == 0:
		if c == '\\' {
			e.length = 1
		}
		return 0
	case e.length == 1 && c != 'u':
		e.length = 0
		return 1
	case e.length == 1:
		e.code = 0
	default:
		e.code = e.code<<4 | digit(c)
	}
	e.length++
	if e.length < unicodeEscape {
		return 0
	}
	e.length = 0
	return savedBy(e.code)
}

// digit returns the value of a hexadecimal digit.
func digit(c byte) rune { return rune((c&0xf + 9*(c>>6)) & 0xf) }

// savedBy returns by how many bytes the escape of a UTF-16 code unit is longer than its part of the text in UTF-8.
func savedBy(code rune) int64 {
	if utf16.IsSurrogate(code) {
		return int64(unicodeEscape - utf8.UTFMax/2)
	}
	return int64(unicodeEscape - utf8.RuneLen(code))
}

// isBase64 reports whether c is in the standard or in the URL-safe alphabet.
func isBase64(c byte) bool { return base64Bytes[c] }

var base64Bytes = func() (table [256]bool) {
	for _, c := range "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_" {
		table[c] = true
	}
	return table
}()

// Tokens returns the estimate for a body of this size, which is negative if it is unknown. The bytes that were not
// scanned count as text, unless the scanned bytes end in a file.
func (p *Prompt) Tokens(size int64) int64 {
	if size < p.scanned || p.run > FileSize {
		size = p.scanned
	}
	return max(1, (size-p.skipped+bytesPerToken-1)/bytesPerToken)
}
