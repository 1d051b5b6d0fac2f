package gossip

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/serf/serf"
)

func TestCallsNeedNoSerf(t *testing.T) {
	network := pipes{}
	b := serfMember("b", "10.0.0.2", serf.StatusAlive)
	local, members := localForTest(t, "b", "10.0.0.2:7946", Config{Network: network}, b)
	callee := newCalls(local, members)
	callee.services["echo"] = limitSize(func(request []byte) ([]byte, error) { return request, nil })
	callee.services["fail"] = func([]byte) ([]byte, error) { return nil, errors.New("not today") }
	callee.serveIdentity = func(_ []byte, from net.Addr) ([]byte, error) { return []byte(from.String()), nil }
	network["10.0.0.2:7946"] = callee.server.Serve

	local, members = localForTest(t, "a", "10.0.0.1:7946", Config{Network: network}, b, serfMember("c", "10.0.0.3", serf.StatusFailed))
	caller := newCalls(local, members)
	for _, tt := range []struct{ member, service, want, err string }{
		{"b", "echo", "hello", ""},
		{"b", identityService, "10.0.0.9:1", ""},
		{"b", "fail", "", "not today"},
		{"b", "none", "", `no service "none"`},
		{"c", "echo", "", ErrNotAlive.Error()},
	} {
		got, err := caller.call(t.Context(), tt.member, tt.service, []byte("hello"))
		if string(got) != tt.want || (err == nil) != (tt.err == "") || (err != nil && !strings.Contains(err.Error(), tt.err)) {
			t.Errorf("%s of %s: %q, %v; want %q, %q", tt.service, tt.member, got, err, tt.want, tt.err)
		}
	}
}
