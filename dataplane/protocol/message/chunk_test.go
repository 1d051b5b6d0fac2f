package message_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/message"
)

// The same framing is read in both directions. Only in a request a trailer must not frame a message.
func TestChunkDecoder(t *testing.T) {
	for _, c := range []struct {
		lines             string
		sizes             int64 // sum
		request, response error
		trailers          int
	}{
		{lines: "5;a=b||0|", sizes: 5},
		{lines: "5||a||0||", sizes: 15},
		{lines: "0|a: b|c: d|", trailers: 2},
		{lines: "5|x", sizes: 5, request: message.ErrChunk, response: message.ErrChunk},
		{lines: "x", request: message.ErrChunk, response: message.ErrChunk},
		{lines: "0|no colon|", request: message.ErrField, response: message.ErrField},
		{lines: "0|content-length: 5|", request: message.ErrField, trailers: 1},
		{lines: "0|a: " + strings.Repeat("b", 9000) + "|", request: message.ErrField, response: message.ErrField},
	} {
		for _, response := range []bool{false, true} {
			var d message.ChunkDecoder
			d.Reset(response)
			want, sizes, err := c.request, int64(0), error(nil)
			if response {
				want = c.response
			}
			for line := range strings.SplitSeq(c.lines, "|") {
				var size int64
				if size, err = d.Line([]byte(line)); err != nil || d.Ended {
					break
				}
				sizes += size
			}
			if !errors.Is(err, want) || sizes != c.sizes || (want == nil && (!d.Ended || len(d.Trailers) != c.trailers)) {
				t.Errorf("%.40q, response %v: %d bytes, %v, ended %v, trailers %v", c.lines, response, sizes, err, d.Ended, d.Trailers)
			}
		}
	}
}
