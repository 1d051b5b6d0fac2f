package proxy_test

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/dataplane"
	"github.com/meshgw/meshgw/routetable"
)

func TestTheWindowOfARateLimitCallGrowsAsTheCallArrives(t *testing.T) {
	t.Parallel()
	g := startGateway(t, dataplane.Config{}, &routetable.Spec{Routes: []routetable.Route{
		{Name: "envoys", Allow: &routetable.CIDRs{CIDRs: []string{"127.0.0.0/8"}}, RateLimits: true},
	}})
	call := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), make([]byte, 500_000)) // the domain
	call = protowire.AppendBytes(protowire.AppendTag(call, 2, protowire.BytesType), nil)                   // a descriptor
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(call))), call...)
	c := dialRawHTTP2(t, g.addr)
	c.open(1, "POST", routetable.RateLimitMethod, "content-type", "application/grpc")
	for piece := range slices.Chunk(body, 16<<10) { // faster than the handler reads
		if err := c.WriteData(1, len(piece) < 16<<10, piece); err != nil {
			t.Fatal(err)
		}
	}
	f := c.until(time.Minute, func(f http2.Frame) bool {
		return f.Header().Type == http2.FrameData || f.Header().Type == http2.FrameRSTStream
	})
	if _, isAnswer := f.(*http2.DataFrame); !isAnswer {
		t.Errorf("got %v, want the answer", f)
	}
}
