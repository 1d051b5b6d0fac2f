package llmusage

import (
	"strings"
	"testing"
)

func TestAnEscapeCostsAsMuchAsItsText(t *testing.T) {
	tokens := func(text string) int64 {
		var p Prompt
		body := strings.Repeat(text+" ", 100)
		for i := range len(body) {
			p.Scan([]byte{body[i]})
		}
		return p.Tokens(int64(len(body)))
	}
	for escaped, plain := range map[string]string{
		`\u0041`: "A", `\u041f\u043E`: "По", `\u4f60`: "你", `\ud83d\ude00`: "😀", `\n\"`: "ab", `\\u0041`: "xu0041",
	} {
		if got, want := tokens(escaped), tokens(plain); got != want {
			t.Errorf("%s costs %d tokens, want %d", escaped, got, want)
		}
	}
}
