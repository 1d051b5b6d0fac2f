package compress_test

import (
	"testing"

	"github.com/meshgw/meshgw/dataplane/protocol/compress"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/routetable"
)

func TestGRPCResponsesAreNeverCompressed(t *testing.T) {
	t.Parallel()
	rule := &routetable.Compress{Types: []string{"application/*"}}
	for media, want := range map[string]bool{"application/grpc": false, "application/grpc+json": false, "application/grpc-web": true, "application/json": true} {
		if got := compress.Compressible(rule, 200, message.Chunked, message.Append(nil, "content-type", []byte(media))); got != want {
			t.Errorf("%s: got %v, want %v", media, got, want)
		}
	}
}
