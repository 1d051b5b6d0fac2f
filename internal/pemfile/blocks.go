package pemfile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// block is one PEM block.
type block struct {
	kind      string // such as CERTIFICATE
	line      int    // line number of its BEGIN
	data      []byte
	encrypted bool  // by the old OpenSSL header Proc-Type
	err       error // set if data could not be decoded
}

// boundary matches a BEGIN or END line, also if dashes are missing or if joined files have
// two of them on one line.
var (
	boundary = regexp.MustCompile(`(?:[-–—]{1,5} ?)?\b(BEGIN|END) ([A-Z0-9]+(?: [A-Z0-9]+)*) ?[-–—]{1,5}`)
	header   = regexp.MustCompile(`(?m)^[\s>"']*[A-Za-z][A-Za-z-]*: .*$`)
)

// asn1Sequence is the first byte of a key in DER and of a PKCS #12 file, before the length.
const asn1Sequence = 0x30

var errBinary = errors.New(
	"a binary file, expected PEM: convert it with openssl pkcs12 -in FILE -nodes -out NEW (.pfx, .p12), or with openssl pkey -inform DER -in FILE -out NEW (a key)",
)

func isBinary(data []byte) bool {
	return len(data) > 1 && data[0] == asn1Sequence && data[1] >= utf8.RuneSelf
}

// blocksIn returns the PEM blocks of a file in order. Text outside of the blocks is
// ignored.
func blocksIn(data []byte) ([]block, error) {
	if isBinary(data) {
		return nil, errBinary
	}
	decoded, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	text := textfile.Plain(string(decoded))
	var all []block
	line := 1
	counted := 0
	open := -1 // end of the last BEGIN line without an END; -1 = none
	for _, at := range boundary.FindAllStringSubmatchIndex(text, -1) {
		line += strings.Count(text[counted:at[0]], "\n")
		counted = at[0]
		begins := text[at[2]:at[3]] == "BEGIN"
		kind := text[at[4]:at[5]]
		switch {
		case begins:
			all = append(all, block{kind: kind, line: line, err: errors.New("the block that begins here has no end")})
			open = at[1]
		case open < 0:
			err := errors.New("the block that ends here has no beginning")
			all = append(all, block{kind: kind, line: line, err: err})
		default:
			b := &all[len(all)-1]
			b.err = nil
			if b.kind != kind {
				b.err = fmt.Errorf("the block begins with BEGIN %s and ends with END %s", b.kind, kind)
			} else {
				b.read(text[open:at[0]])
			}
			open = -1
		}
	}
	return all, nil
}

// read decodes the text between the boundaries.
func (b *block) read(text string) {
	b.encrypted = strings.Contains(text, "4,ENCRYPTED")
	text = header.ReplaceAllString(text, "")
	var body strings.Builder
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text) && strings.IndexByte("nrt", text[i+1]) >= 0: // a line break escaped as in a string literal
			i++
		case strings.IndexByte(" \t\n\v\f\\\"'>|,=", c) >= 0: // indented, quoted or cited text; the decoder needs no padding
		default:
			body.WriteByte(c)
		}
	}
	var err error
	if b.data, err = base64.RawStdEncoding.DecodeString(body.String()); err != nil {
		b.err = fmt.Errorf("the %s that begins here is damaged: not base64", b.name())
	}
}

// name describes the block in messages.
func (b *block) name() string {
	switch {
	case b.isCertificate():
		return "certificate"
	case b.isKey():
		return "key"
	}
	return "block " + b.kind
}

func (b *block) isCertificate() bool {
	return b.kind == "CERTIFICATE" || b.kind == "X509 CERTIFICATE" || b.kind == "TRUSTED CERTIFICATE"
}

func (b *block) isKey() bool { return strings.HasSuffix(b.kind, "PRIVATE KEY") }
