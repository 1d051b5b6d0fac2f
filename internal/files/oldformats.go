package files

import (
	"bytes"
	"encoding/json"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

// fromOldFormats converts a secret that only releases up to 0.9.0 could parse: UTF-16 without a byte order mark, text
// that ends with Ctrl+Z, and a key set with a Markdown code fence or unusual spaces. The stored value is replicated, so
// it must stay as it is.
func fromOldFormats(content []byte) []byte {
	const asn1Sequence = 0x30
	if isDER := len(content) > 1 && content[0] == asn1Sequence && content[1] >= utf8.RuneSelf; isDER {
		return content
	}
	content = bytes.TrimSuffix(fromUTF16(content), []byte{0x1a})
	if !json.Valid(content) && bytes.Contains(content, []byte(`"kty"`)) {
		if repaired := pastedIntoJSON.ReplaceAll(content, []byte("$1")); json.Valid(repaired) {
			return repaired
		}
	}
	return content
}

// pastedIntoJSON matches a string, which is captured, or else a code fence or an unusual space.
var pastedIntoJSON = regexp.MustCompile(`("(?:[^"\\]|\\.)*")|\x60{3}[a-zA-Z]*|[\p{Zs}\p{Cf}]`)

// fromUTF16 converts content to UTF-8 if about every second byte is zero.
func fromUTF16(content []byte) []byte {
	sample := content[:min(len(content), 1024)]
	var zeros [2]int // at even and at odd offsets
	for i, c := range sample {
		if c == 0 {
			zeros[i%2]++
		}
	}
	for offset, order := range []unicode.Endianness{unicode.BigEndian, unicode.LittleEndian} {
		if zeros[offset] > len(sample)/4 && zeros[1-offset] <= len(sample)/16 {
			if text, err := unicode.UTF16(order, unicode.UseBOM).NewDecoder().Bytes(content); err == nil {
				return text
			}
		}
	}
	return content
}
