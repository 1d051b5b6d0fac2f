package meshtest

import (
	"context"
	"net"
	"syscall"
	"time"
)

// A Path describes what the network does to the traffic from one IP address to another.
type Path struct {
	Delay  time.Duration // of packets and streams, one way
	Jitter time.Duration // the longest random delay that is added to a packet
	Loss   float64       // the share of the packets that are dropped

	// Blocked drops all traffic silently. Unlike Cut, it does not break streams. Their data arrives when the
	// path is open again.
	Blocked bool

	// Unread means that the receiver is paused. Its kernel accepts connections and keeps the data for later.
	Unread bool
}

// SetPaths gives each pair of IP addresses its own path. The function must always return the same result for the
// same pair, so call SetPaths again to change a path.
//
// Streams that are opened afterwards behave like TCP connections: a write returns at once, and the data
// arrives after the path's delay. Delay, Slow and Cut do not apply to these streams.
func (n *Network) SetPaths(paths func(from, to string) Path) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.paths = paths
	for c := range n.conns {
		c.release()
	}
	unread := n.unread
	n.unread = nil
	for _, u := range unread {
		n.deliver(u.to, u.packet, u.fromIP, 0)
	}
}

// path returns the path between two IP addresses. The caller holds mu.
func (n *Network) path(from, to string) Path {
	if n.paths == nil {
		return Path{}
	}
	return n.paths(from, to)
}

// unreadPacket is a packet that waits for a paused receiver.
type unreadPacket struct {
	packet
	to     *packetConn
	fromIP string
}

// maxUnread bounds the packets that wait for paused receivers, as socket buffers do.
const maxUnread = 256

// deliver hands a packet to its receiver after the path's delay plus extra. The caller holds mu.
func (n *Network) deliver(to *packetConn, p packet, fromIP string, extra time.Duration) {
	path := n.path(fromIP, to.host.IP)
	rng := n.link(fromIP, to.host.IP)
	if path.Blocked || (path.Loss > 0 && rng.Float64() < path.Loss) {
		return
	}
	if path.Unread {
		if len(n.unread) < maxUnread {
			n.unread = append(n.unread, unreadPacket{packet: p, to: to, fromIP: fromIP})
		}
		return
	}
	if path.Jitter > 0 {
		extra += time.Duration(rng.Int64N(int64(path.Jitter)))
	}
	time.AfterFunc(path.Delay+extra, func() {
		select {
		case to.in <- p:
		default: // like a socket whose buffer is full
		}
	})
}

// synInterval is how often a connection attempt is repeated while its path is blocked.
const synInterval = time.Second

// dialPath is Dial on a network with paths.
func (h *Host) dialPath(ctx context.Context, ip, addr string) (net.Conn, error) {
	for {
		wait, isOpen := h.handshake(ip)
		select {
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		case <-time.After(wait):
		}
		if isOpen {
			return h.connect(addr)
		}
	}
}

// handshake reports whether a connection attempt gets an answer, and how long it takes.
func (h *Host) handshake(ip string) (wait time.Duration, isOpen bool) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	there := h.net.path(h.IP, ip)
	back := h.net.path(ip, h.IP)
	if h.dead || there.Blocked || (back.Blocked && !there.Unread) {
		return synInterval, false
	}
	return there.Delay + back.Delay, true
}

// connect opens a connection to the listener at addr.
func (h *Host) connect(addr string) (net.Conn, error) {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	refused := &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	l := n.listeners[addr]
	if l == nil || h.dead {
		return nil, refused
	}
	port := &net.TCPAddr{IP: net.ParseIP(h.IP), Port: 40000}
	here := &conn{host: h, local: port, remote: l.addr}
	there := &conn{host: l.host, local: l.addr, remote: port, peer: here}
	here.peer = there
	select {
	case l.in <- there:
	default:
		return nil, refused // the backlog is full
	}
	n.conns[here] = struct{}{}
	n.conns[there] = struct{}{}
	return here, nil
}
