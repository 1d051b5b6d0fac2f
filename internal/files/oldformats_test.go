package files_test

import (
	"cmp"
	"testing"

	"github.com/meshgw/meshgw/internal/files"
)

func TestSecretsOfEarlierReleasesStillOpen(t *testing.T) {
	for name, c := range map[string]struct{ stored, want string }{
		"UTF-16 LE without a mark": {"a\x00:\x00b\x00\n\x00", "a:b\n"},
		"UTF-16 BE without a mark": {"\x00a\x00:\x00b\x00\n", "a:b\n"},
		"Ctrl+Z":                   {"a:b\r\n\x1a", "a:b\r\n"},
		"a pasted key set":         {"```json\n{\u00a0\"kty\":\u200b\"a\u00a0b\"}\n```\n", "\n{\"kty\":\"a\u00a0b\"}\n\n"},
		"DER is unchanged":         {stored: "\x30\x82\x00\x01\x1a"},
		"JSON is unchanged":        {stored: `{"kty": "RSA"}`},
	} {
		secrets := files.Secrets(func(string) ([]byte, uint64, bool) { return []byte(c.stored), 1, true })
		if got, err := secrets.Read("secret:a", 0); err != nil || string(got) != cmp.Or(c.want, c.stored) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
