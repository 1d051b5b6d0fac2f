package dataplane

import (
	"crypto/tls"
	"errors"
	"net/netip"
	"time"

	"github.com/meshgw/meshgw/dataplane/protocol/proxyproto"
	"github.com/meshgw/meshgw/dataplane/socket"
)

// readProxyHeader reads the PROXY header with which a connection from a load balancer
// begins, and nothing after it. It reports whether the connection may be served.
func (c *servedConn) readProxyHeader() bool {
	s := c.server
	conn := socket.Unwrap(c.Conn)
	err := conn.SetReadDeadline(time.Now().Add(headTimeout))
	var from proxyproto.Client
	if err == nil {
		from, err = proxyproto.ReadClient(conn)
	}
	if err == nil {
		err = conn.SetReadDeadline(time.Time{})
	}
	if err != nil {
		s.metrics.connsClosed.WithLabelValues("proxy_header").Inc()
		now := moment(time.Now())
		warned := s.clients.proxyWarnedAt.Load()
		isWarningDue := errors.Is(err, proxyproto.ErrHeader) && now-warned >= int64(warnEvery)
		if isWarningDue && s.clients.proxyWarnedAt.CompareAndSwap(warned, now) {
			s.log.Warn().Stringer("from", c.peer).Str("listener", c.listener.Name).Err(err).
				Msg("connection closed: no PROXY protocol header. " +
					"Turn it on at the load balancer, or remove its network from proxy_protocol")
		}
		return false
	}
	c.secureAtBalancer = from.TLS
	c.proxied = &from
	if encrypted, ok := c.Conn.(*tls.Conn); ok && from.To.IsValid() {
		encrypted.NetConn().(*tlsSocket).to = netip.AddrPortFrom(from.To, 0)
	}
	if !from.Addr.IsValid() {
		return true // a health check of the load balancer itself
	}
	limited := s.settings.Load().limitedAs(from.Addr)
	return s.addOrProbe(limited, func() string { return s.clients.setPeer(c.clientConn, from.Addr, limited) })
}
