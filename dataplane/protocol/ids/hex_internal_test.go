package ids

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

func TestHexHasEveryDigit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		v := rapid.Uint32().Draw(t, "v")
		var got [8]byte
		putHex(got[:], v)
		if want := fmt.Sprintf("%08x", v); string(got[:]) != want {
			t.Errorf("%s, want %s", got, want)
		}
	})
}
