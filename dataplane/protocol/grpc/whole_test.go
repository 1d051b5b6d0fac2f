package grpc_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"pgregory.net/rapid"

	"github.com/meshgw/meshgw/dataplane/protocol/grpc"
	_ "github.com/meshgw/meshgw/test/fixedseed"
)

// However a body is cut into pieces, all of it passes, and what has passed ends between two
// messages unless one is large.
func TestMessagesPassAsAWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var body []byte
		ends := map[int]bool{0: true}
		large := [][2]int{}
		for i := range rapid.IntRange(0, 6).Draw(t, "messages") {
			n := rapid.SampledFrom([]int{0, 1, 4, 100, 20_000, 65_531, 65_532, 200_000}).Draw(t, "length")
			begin := len(body)
			body = binary.BigEndian.AppendUint32(append(body, 0), uint32(n))
			body = append(body, bytes.Repeat([]byte{byte(i + 1)}, n)...)
			ends[len(body)] = true
			if n+5 > 64<<10 {
				large = append(large, [2]int{begin, len(body)})
			}
		}
		var w grpc.MessageBuffer
		var passed []byte
		for at := 0; at < len(body); {
			n := min(len(body)-at, rapid.SampledFrom([]int{1, 3, 5, 1000, 16_384, 300_000}).Draw(t, "piece"))
			held, more := w.Add(body[at : at+n])
			passed = append(append(passed, held...), more...)
			at += n
			whole := ends[len(passed)]
			for _, l := range large {
				whole = whole || (len(passed) > l[0] && len(passed) < l[1])
			}
			if !whole || !bytes.Equal(passed, body[:len(passed)]) {
				t.Fatalf("of %d bytes, %d have passed", at, len(passed))
			}
		}
		passed = append(passed, w.Rest()...)
		if !bytes.Equal(passed, body) {
			t.Fatalf("%d of %d bytes have passed", len(passed), len(body))
		}
	})
}
