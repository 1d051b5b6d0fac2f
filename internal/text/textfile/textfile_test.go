package textfile_test

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/meshgw/meshgw/internal/text/textfile"
)

// in16 encodes text as UTF-16.
func in16(text string, order binary.AppendByteOrder) string {
	var out []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return string(out)
}

func TestOneTextHoweverItIsSaved(t *testing.T) {
	const clean = "# grüße 😀\nalice:x\n\nbob:y\n"
	for name, saved := range map[string]string{
		"as it is":                   clean,
		"byte order mark":            "\ufeff" + clean,
		"line ends of Windows":       strings.ReplaceAll(clean, "\n", "\r\n"),
		"line ends of an old Mac":    strings.ReplaceAll(clean, "\n", "\r"),
		"UTF-16 LE with mark":        in16("\ufeff"+clean, binary.LittleEndian),
		"UTF-16 BE with mark":        in16("\ufeff"+clean, binary.BigEndian),
		"UTF-16 LE, ends of Windows": in16("\ufeff"+strings.ReplaceAll(clean, "\n", "\r\n"), binary.LittleEndian),
	} {
		if got, err := textfile.DecodeUTF8([]byte(saved)); err != nil || string(got) != clean {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestWhatIsNoTextIsRefusedWithItsLine(t *testing.T) {
	for name, c := range map[string]struct {
		saved        string
		line, column int
		cause        string
	}{
		"Latin-1":                  {"a: b\n# gr\xfc\xdfe\n", 2, 5, "expected UTF-8, got the byte 0xfc"},
		"UTF-16 after UTF-8":       {"a: b\nc: d\n" + in16("e: f\n", binary.LittleEndian), 3, 2, "UTF-16 without a byte order mark"},
		"UTF-16 without a mark":    {in16("a: b\n", binary.BigEndian), 1, 1, "UTF-16 without a byte order mark"},
		"end of file of DOS":       {"a: b\r\n\x1a", 2, 1, "Ctrl+Z"},
		"half of the last unit":    {in16("\ufeffa: b\nc: d\n", binary.LittleEndian) + "\n", 3, 1, "incomplete character"},
		"half a pair in UTF-16":    {"\xff\xfea\x00\n\x00\x3d\xd8b\x00", 2, 1, "incomplete character"},
		"half a pair, at the end":  {"\xff\xfea\x00\n\x00\x3d\xd8", 2, 1, "incomplete character"},
		"gzip":                     {"\x1f\x8b\x08\x00\x00", 1, 4, "unpack the file"},
		"an office document":       {"PK\x03\x04\x14\x00", 1, 6, "a workbook"},
		"zeros of a damaged disk…": {"a: b\n" + strings.Repeat("\x00", 4096), 2, 1, "U+0000"},
	} {
		_, err := textfile.DecodeUTF8([]byte(c.saved))
		at, ok := errors.AsType[*textfile.Error](err)
		if !ok || at.Line != c.line || at.Column != c.column || !strings.Contains(at.Cause, c.cause) {
			t.Errorf("%s: got %+v, want %d:%d %s", name, at, c.line, c.column, c.cause)
		}
	}
}

func TestTheIntendedKeyIsSuggested(t *testing.T) {
	known := map[string]struct{}{"port": {}, "root": {}, "tls": {}, "timeout": {}}
	for typed, want := range map[string]string{
		"prot": `"port"?`, "tsl": `"tls"?`, "TimeOuts": `"timeout"?`, "pest": "", "port": "",
	} {
		if got := strings.TrimPrefix(textfile.DidYouMean(typed, known), ", did you mean "); got != want {
			t.Errorf("%s: got %q, want %q", typed, got, want)
		}
	}
}

func TestInvisibleCharactersAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"a b-c\té": "", "a\u00a0b": "a no-break space (U+00A0)", "ab\u200b": "a zero-width space (U+200B)",
		"\ufeffa": "a byte order mark (U+FEFF)", "a\u3000b": "a space of another width (U+3000)", "a\u2060b": "an invisible character (U+2060)",
	} {
		if got := textfile.Invisible(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if got := textfile.Trim("\u00a0\u200b a b\ufeff\t"); got != "a b" {
		t.Errorf("trimmed: %q", got)
	}
}
