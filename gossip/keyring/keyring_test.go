package keyring_test

import (
	"bytes"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/gossip/keyring"
)

func TestAKeyringHoweverItIsSaved(t *testing.T) {
	one, two := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 16)
	clean := "[\n  \"" + base64.StdEncoding.EncodeToString(one) + "\",\n  \"" + base64.StdEncoding.EncodeToString(two) + "\"\n]\n"
	wide := "\xff\xfe"
	for _, c := range clean {
		wide += string([]byte{byte(c), 0})
	}
	for name, saved := range map[string]string{
		"as Serf writes it": clean, "byte order mark": "\ufeff" + clean, "UTF-16": wide, "line ends of Windows": strings.ReplaceAll(clean, "\n", "\r\n"),
		"a space in a key": strings.Replace(clean, `"`, "\"\u200b ", 1),
	} {
		keys, err := keyring.Parse([]byte(saved))
		if err != nil || len(keys) != 2 || !bytes.Equal(keys[0], one) || !bytes.Equal(keys[1], two) {
			t.Errorf("%s: got %v, %v", name, keys, err)
		}
	}
	for saved, want := range map[string]string{
		"": "line 1: want a JSON array", "[]": "holds no key", "{}": "want a JSON array", "[\n\"c2VjcmV0c2VjcmV0": "line 2: want a JSON array",
		"[\n\u00a0\"c2VjcmV0\"]": "line 2: expected JSON, got a no-break space",
		"[\"c2VjcmV0\"]":         "key 1: want 16, 24 or 32 bytes", "c2VjcmV0": "want a JSON array",
	} {
		if _, err := keyring.Parse([]byte(saved)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "c2Vj") {
			t.Errorf("%q: got %v, want %q", saved, err, want)
		}
	}
}
