package llmusage_test

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/llmusage"
)

func TestAFileInAPromptCountsAsAnImageAndNotAsText(t *testing.T) {
	text := strings.Repeat("one two ", 5000)
	file := strings.Repeat("aZ9+/-_x", 50_000)
	for name, c := range map[string]struct {
		scanned, rest string
		want          int64
	}{
		"nothing":                  {want: 1},
		"text":                     {scanned: text, want: 10_000},
		"text that is not scanned": {scanned: text, rest: text, want: 20_000},
		"escaped Chinese":          {scanned: strings.Repeat(`\u4e2d`, 10_000), want: 7500},
		"a word on each line":      {scanned: strings.Repeat(`ab\n`, 10_000), want: 7500},
		"two files and text":       {scanned: file + `", "` + file + `", "` + text, want: 14_002},
		"escaped slashes":          {scanned: strings.Repeat(`abc\/`, 100_000), want: 2000},
		"a binary file":            {scanned: text + strings.Repeat("\x00\xff \"\\\n", 50_000), rest: text, want: 12_000},
		"a file that goes on":      {scanned: text + file, rest: file, want: 12_000},
	} {
		var p llmusage.Prompt
		p.Scan([]byte(c.scanned[:len(c.scanned)/3]))
		p.Scan([]byte(c.scanned[len(c.scanned)/3:]))
		if got := p.Tokens(int64(len(c.scanned) + len(c.rest))); got != c.want {
			t.Errorf("%s: got %d tokens, want %d", name, got, c.want)
		}
	}
}
