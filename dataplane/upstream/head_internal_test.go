package upstream

import (
	"regexp"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/meshgw/meshgw/test/fixedseed"
)

var emptyLine = regexp.MustCompile("\n\r?\n")

// However a head is cut into pieces, its end is found as soon as it has arrived.
func TestTheEndOfAHeadIsFound(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b := rapid.SliceOfN(rapid.SampledFrom([]byte("\r\n\r\na")), 0, 20).Draw(t, "b")
		at := 0
		for n := range len(b) + 1 {
			if rapid.Bool().Draw(t, "waits") && n < len(b) {
				continue
			}
			want := emptyLine.FindIndex(b[:n])
			end, whole := endOfHead(b[:n], at)
			if whole != (want != nil) || (whole && end != want[1]) {
				t.Fatalf("%q: %d, %v, want %v", b[:n], end, whole, want)
			}
			at = end
			if whole {
				return
			}
		}
	})
}
