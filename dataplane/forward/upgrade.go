package forward

import (
	"bytes"
	"errors"
	"net"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/message"
	"github.com/meshgw/meshgw/dataplane/tunnel"
)

var errUnexpectedUpgrade = errors.New("switch to a protocol that the client did not ask for")

// checkUpgrade accepts a 101 only if the client has asked for that protocol.
func checkUpgrade(x *exchange.Exchange) error {
	if !message.IsUpgradeTo(x.Attempt.Response.Fields, x.Upgrade) {
		return errUnexpectedUpgrade
	}
	return nil
}

// Tunnel connects the client with the endpoint until both have ended, and closes both connections. The
// client speaks the new protocol only after the body of its request.
//
// Deprecated: The data plane no longer calls Tunnel, because an idle tunnel would keep its goroutines.
func (fw *Forwarder) Tunnel(x *exchange.Exchange, client net.Conn) (err error) {
	// A timer may call shut after the tunnel has ended, when x already serves another client.
	conn := x.Attempt.Conn
	shut := func() { // either connection may be closed already
		_ = client.Close()
		_ = conn.Close()
	}
	defer shut()
	if x.Forwarded == nil {
		hasRoute := func(route string) bool { return fw.Table.Load().Rule(route) != nil }
		remove := fw.Tunnels.Add(x.Rule.Name, shut, hasRoute)
		defer remove()
	}
	if u := x.Attempt.Upload; u != nil {
		<-u.Done
		if !u.Complete {
			return errReadBody
		}
	}
	if err = x.Attempt.Conn.Conn.SetDeadline(time.Time{}); err != nil { // remove the deadline of the request
		return err
	}
	received := bytes.Clone(conn.Buffered())
	conn.End() // the tunnel has buffers of its own
	timeouts := tunnel.Timeouts{Pauses: fw.Pauses, WatchesClient: true, Memory: &x.Memory, SecureClient: x.Secure}
	if idle, isSet := x.IdleTimeout(); isSet {
		timeouts.Idle = idle
		timeouts.Write = idle
	} else if x.Attempt.Endpoint.Gateway != "" {
		timeouts.Write = x.Target.Timeouts.Idle // the other gateway judges the endpoint
	}
	up, down, err := timeouts.Join(client, conn.Conn, received, shut, fw.Spawn)
	x.Result.BytesIn += up
	x.Result.BytesOut = down
	return err
}
