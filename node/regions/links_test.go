package regions

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/routetable"
)

func TestARegionWithoutAWorkingLinkIsClosed(t *testing.T) {
	t.Parallel()
	open, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer open.Close()
	shut, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	shut.Close()
	table, problems := routetable.Compile(&routetable.Spec{Upstreams: []routetable.Upstream{{Name: "u", Endpoints: []routetable.Endpoint{
		{URL: "http://127.0.0.1:1", Region: "eu"}, {URL: "http://127.0.0.1:2", Region: "us"},
	}}}})
	if err := problems.Errors(); len(err) > 0 {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		disabled bool
		nodes    []LinkedNode
		want     string // part of the reason; empty: us can take over
	}{
		"it answers":                 {nodes: []LinkedNode{{Name: "a", Region: "us", Link: open.Addr().String()}}},
		"its port is closed":         {nodes: []LinkedNode{{Name: "a", Region: "us", Link: shut.Addr().String()}}, want: "does not open: "},
		"it has no mesh link":        {nodes: []LinkedNode{{Name: "a", Region: "us"}}, want: "no node there has a mesh link"},
		"this node has no mesh link": {disabled: true, nodes: []LinkedNode{{Name: "a", Region: "us", Link: open.Addr().String()}}, want: "nodes here have no mesh certificates"},
		"no node is alive there":     {nodes: []LinkedNode{{Name: "b", Region: "eu"}}},
	} {
		l := NewLinks(LinksConfig{
			Region: "eu", Enabled: !tt.disabled, Nodes: func() []LinkedNode { return tt.nodes },
			Table: func() *routetable.Table { return table }, Check: connect,
		}, zerolog.Nop())
		result := l.test(t.Context())
		l.closed.Store(&result)
		closed := l.Closed()
		if len(closed) > 0 != (tt.want != "") || (len(closed) > 0 && (closed[0].Region != "us" || !strings.Contains(closed[0].Reason, tt.want))) {
			t.Errorf("%s: got %+v, want %q", name, closed, tt.want)
		}
	}
}

func connect(ctx context.Context, _, addr string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}
