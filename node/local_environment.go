package node

import (
	"context"
	"net"
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/gossip"
	"github.com/meshgw/meshgw/internal/telemetry"
	"github.com/meshgw/meshgw/node/machine"
	"github.com/meshgw/meshgw/node/settings"
)

// Environment is what a node uses of its machine. The zero value is the real machine; tests
// replace parts of it.
type Environment struct {
	Gossip gossip.Network // nil = gossip.Sockets
	// Listen opens a listener for requests or for the admin API at host:port. If it is nil, TCP is used.
	Listen func(addr string) (net.Listener, error)
	Lines  *telemetry.Lines // recent log lines; nil if they are not kept
	Now    func() time.Time // wall clock, used only for dates; nil = time.Now

	CPUTime func() time.Duration // returns the CPU time that the node has used; if nil, that of the process

	Dial    func(ctx context.Context, network, address string) (net.Conn, error) // connects to endpoints and tls_ask URLs; if nil, by TCP
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)         // looks up endpoints; if nil, in DNS
	Post    func(ctx context.Context, url string) error                          // calls the URLs of on_demand; if nil, by HTTP

	Settings *settings.Sources // read again by Node.Reload; nil = the settings stay as they are

	ReopenAccessLog func() error // called by Node.Reload; nil if there is no file to reopen

	LargeMesh int // number of live nodes above which reporters add up loads; 0 = 64

	Capability int // lets the node pass for another release; if zero, it reports roster.CurrentCapability
}

func (w Environment) listen(addr string) (net.Listener, error) {
	if w.Listen == nil {
		return socket.Listen(addr)
	}
	return w.Listen(addr)
}

func (w Environment) cpuTime() time.Duration {
	if w.CPUTime == nil {
		return machine.CPUTime()
	}
	return w.CPUTime()
}

func (w Environment) now() time.Time {
	if w.Now == nil {
		return time.Now()
	}
	return w.Now()
}
