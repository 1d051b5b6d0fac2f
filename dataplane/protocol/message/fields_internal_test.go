package message

import (
	"testing"

	"pgregory.net/rapid"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// However a field came, and whatever has become of its value, the same line is written.
func TestALineIsWrittenWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		block := rapid.SampledFrom([]string{"A: b\r\n", "A:b\r\n", "A:  b\r\n", "A: b \r\n", "A:\r\n", "A: \r\n"})
		head := block.Draw(t, "first") + block.Draw(t, "second") + "\r\n"
		fields, err := ParseFields(nil, []byte(head))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range fields {
			if rapid.Bool().Draw(t, "replaced") {
				f.Value = []byte(rapid.SampledFrom([]string{"", "c", "other"}).Draw(t, "value"))
			}
			if got, want := string(f.AppendTo(nil)), "A: "+string(f.Value)+"\r\n"; got != want {
				t.Errorf("%q of %q, want %q", got, head, want)
			}
		}
	})
}
