package admin

import (
	"net"
	"net/http"
	"slices"
	"sync"
)

// maxIdleConns is lower than the node's limit for connections to the admin port, so that
// unused connections cannot block new clients.
const maxIdleConns = 64

// idleConns closes the connection that has been idle for the longest time if there are
// too many.
type idleConns struct {
	mu    sync.Mutex
	conns []net.Conn // the longest idle one first
}

// track is the ConnState callback of http.Server.
func (c *idleConns) track(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conns = slices.DeleteFunc(c.conns, func(idle net.Conn) bool { return idle == conn })
	if state != http.StateIdle {
		return
	}
	c.conns = append(c.conns, conn)
	if len(c.conns) > maxIdleConns {
		_ = c.conns[0].Close()
		c.conns = slices.Delete(c.conns, 0, 1)
	}
}
