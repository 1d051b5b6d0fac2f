package dataplane

import (
	"bytes"
	"testing"
)

func TestEndsOfWebSocketFramesAreFound(t *testing.T) {
	frames := [][]byte{
		{0x81, 0},
		{0x81, 2, 'h', 'i'},
		{0x89, 0x80, 1, 2, 3, 4},
		append([]byte{0x02, 0x81, 1, 2, 3, 4}, 'x'),
		append([]byte{0x82, 126, 1, 0}, make([]byte, 256)...), append([]byte{0x82, 127, 0, 0, 0, 0, 0, 1, 0, 1}, make([]byte, 65537)...),
		{0x88, 0},
	}
	all := bytes.Join(frames, nil)
	ends := map[int]bool{0: true}
	for at, f := 0, frames; len(f) > 0; f = f[1:] {
		at += len(f[0])
		ends[at] = true
	}
	for _, piece := range []int{1, 2, 3, 7, 100, 70000} {
		var f frameEnds
		for at := 0; at < len(all); {
			n := min(piece, len(all)-at)
			f.skip(all[at : at+n])
			at += n
			if f.between() != ends[at] {
				t.Fatalf("pieces of %d: at %d a frame has ended: %v", piece, at, f.between())
			}
		}
	}
}
