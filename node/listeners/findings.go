package listeners

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"syscall"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/node/doctor"
)

// wantedUDPBuffer is the size in bytes that a node asks the kernel for.
const wantedUDPBuffer = 7 << 20

// Findings reports the UDP ports that cannot serve HTTP/3, or serve it badly.
func (l *FromTable) Findings() []api.Finding { return l.UDPPorts().Findings() }

// UDPPorts describes the ports at which a node serves HTTP/3.
type UDPPorts struct {
	ReceiveBuffer int      // bytes, of the port with the smallest buffer; zero if unknown
	Closed        []string // why ports could not be opened
}

// UDPPorts describes the UDP ports of the settings and of the table.
func (l *FromTable) UDPPorts() (ports UDPPorts) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var buffers []int
	if l.ports.HTTP3 != nil {
		buffers = append(buffers, receiveBuffer(l.ports.HTTP3.Socket))
	}
	for _, name := range slices.Sorted(maps.Keys(l.open)) {
		switch open := l.open[name]; {
		case open.http3 != nil:
			buffers = append(buffers, receiveBuffer(open.http3.Socket))
		case open.http3Failure != "" && len(ports.Closed) < doctor.MaxPerCode:
			ports.Closed = append(ports.Closed, "listener "+name+" does not serve HTTP/3: "+open.http3Failure)
		}
	}
	if len(buffers) > 0 {
		ports.ReceiveBuffer = slices.Min(buffers)
	}
	return ports
}

// Findings reports closed ports, and a receive buffer that the kernel limits.
func (p UDPPorts) Findings() (all []api.Finding) {
	for _, why := range p.Closed {
		all = append(all, api.Finding{Code: "http3_port_closed", What: doctor.Reporters + ": " + why, Next: "ss -lntu"})
	}
	if p.ReceiveBuffer > 0 && p.ReceiveBuffer < wantedUDPBuffer {
		const format = "%s: the UDP receive buffer is smaller than %d MiB, so HTTP/3 loses packets under load; " +
			"set net.core.rmem_max to 7500000 and restart the node"
		what := fmt.Sprintf(format, doctor.Reporters, wantedUDPBuffer>>20)
		all = append(all, api.Finding{Code: "http3_buffer_small", What: what, Next: "ss -s"})
	}
	return all
}

// receiveBuffer returns the size of a socket's receive buffer in bytes, or zero if it is unknown.
func receiveBuffer(socket net.PacketConn) (size int) {
	if conn, ok := socket.(syscall.Conn); ok {
		if raw, err := conn.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				size, _ = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF)
			})
		}
	}
	return max(0, size)
}
