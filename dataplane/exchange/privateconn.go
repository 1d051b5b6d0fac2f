package exchange

import (
	"slices"
	"time"

	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
)

// PrivateConn is a connection to an endpoint that serves one client connection. NTLM and Kerberos
// authenticate a connection, not a request: whatever comes over it later has the rights of the user
// who has logged in, so it must not serve other clients. If the client connection is that of a trusted
// proxy, which may send requests of many clients over it, this one only serves until somebody has
// logged in.
type PrivateConn struct {
	conn     *upstream.Conn // nil = none
	endpoint *endpoint.Endpoint
}

// take returns the connection if it is one to e that can be used; else it closes it and returns nil.
func (p *PrivateConn) take(e *endpoint.Endpoint, now time.Time) *upstream.Conn {
	if c := p.conn; c != nil && p.endpoint == e && !c.Expired(now) {
		p.conn = nil
		return c
	}
	p.Close()
	return nil
}

func (p *PrivateConn) keep(c *upstream.Conn, e *endpoint.Endpoint, now time.Time) {
	p.Close()
	c.MarkIdle(now)
	p.conn = c
	p.endpoint = e
}

// Close closes the connection, if there is one.
func (p *PrivateConn) Close() {
	if p.conn != nil {
		_ = p.conn.Close()
		p.conn = nil
	}
}

// AuthenticatesConn reports whether the endpoint may take the client's credentials as those of the
// connection.
func (x *Exchange) AuthenticatesConn() bool {
	credentials, _ := x.Header("authorization")
	return isOfConn(credentials)
}

// WantsConnLogin reports whether r asks the client to authenticate its connection.
func (r *Response) WantsConnLogin() bool {
	return r.Status == 401 && slices.ContainsFunc(r.Fields, func(f message.Field) bool {
		return message.EqualFold(f.Name, "www-authenticate") && isOfConn(f.Value)
	})
}

// isOfConn reports whether credentials or a challenge are of a scheme that authenticates connections.
func isOfConn(value []byte) bool {
	scheme, _ := message.CutByte(value, ' ')
	return message.EqualFold(scheme, "ntlm") || message.EqualFold(scheme, "negotiate")
}

// ClaimConn replaces the connection of the attempt by own, that of the client, if there is one to e.
func (a *Attempt) ClaimConn(e *endpoint.Endpoint, own *PrivateConn, now time.Time) {
	if own == nil || own.conn == nil {
		return
	}
	if c := own.take(e, now); c != nil {
		if a.Conn != nil {
			e.Pool.Put(a.Conn, now)
		}
		a.Conn = c
		a.Private = true
	}
}

// KeepPrivate keeps the connection of the attempt in own, for other requests of this client.
func (a *Attempt) KeepPrivate(own *PrivateConn, now time.Time) {
	c := a.Conn
	a.Conn = nil
	c.End()
	if own == nil { // over HTTP/2 nobody can log in: see downstreamH2.Send
		_ = c.Close()
		return
	}
	own.keep(c, a.Endpoint, now)
}

// EndpointOf returns the endpoint of the connection if it belongs to u; else nil. p may be nil.
func (p *PrivateConn) EndpointOf(u *live.Upstream) *endpoint.Endpoint {
	if p == nil || p.conn == nil {
		return nil
	}
	if slices.Contains(u.Endpoints, p.endpoint) || u.SiblingsOf(p.endpoint) != nil {
		return p.endpoint
	}
	return nil
}
