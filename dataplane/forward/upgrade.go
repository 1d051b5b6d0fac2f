package forward

import (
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
func (fw *Forwarder) Tunnel(x *exchange.Exchange, client net.Conn) (err error) {
	// A timer may call shut after the tunnel has ended, when x already serves another client.
	conn := x.Attempt.Conn
	shut := func() { _, _ = client.Close(), conn.Close() } // may be closed already
	defer shut()
	if x.Forwarded == nil {
		defer fw.Tunnels.Add(x.Rule.Name, shut, func(route string) bool { return fw.Table.Load().Rule(route) != nil })()
	}
	if u := x.Attempt.Upload; u != nil {
		if <-u.Done; !u.Complete {
			return errReadBody
		}
	}
	if err = x.Attempt.Conn.Conn.SetDeadline(time.Time{}); err != nil { // remove the deadline of the request
		return err
	}
	up, down, err := tunnel.Join(client, x.Attempt.Conn.Conn, x.Attempt.Conn.Buffered(), shut, fw.Spawn)
	x.Result.BytesIn, x.Result.BytesOut = x.Result.BytesIn+up, down
	return err
}
