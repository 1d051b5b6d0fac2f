package forward

import (
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/dataplane/exchange"
)

type bodyInPieces struct {
	exchange.ResponseBody
	pieces [][]byte
}

func (b *bodyInPieces) Ready() bool { return true }

func (b *bodyInPieces) Next() ([]byte, error) {
	if len(b.pieces) == 0 {
		return nil, io.EOF
	}
	piece := b.pieces[0]
	b.pieces = b.pieces[1:]
	return piece, nil
}

func TestACredentialIsMaskedHoweverTheBodyIsSplit(t *testing.T) {
	t.Parallel()
	const body, want = "sk-sk-sk-123456sk-sk-123456 is not sk-sk-1", "sk-************************ is not sk-sk-1"
	for size := 1; size <= len(body); size++ {
		pieces := slices.Collect(slices.Chunk([]byte(body), size))
		masked := &maskedBody{ResponseBody: &bodyInPieces{pieces: pieces}, secret: []byte("sk-sk-123456")}
		var got []byte
		for masked.Ready() {
			piece, err := masked.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			got = append(got, piece...)
		}
		if string(got) != want {
			t.Errorf("in pieces of %d bytes: got %q, want %q", size, got, want)
		}
	}
}
