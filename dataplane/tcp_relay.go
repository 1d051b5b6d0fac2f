package dataplane

import (
	"bytes"
	"cmp"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/meshgw/meshgw/dataplane/exchange"
	"github.com/meshgw/meshgw/dataplane/live"
	"github.com/meshgw/meshgw/dataplane/protocol/message"
	"github.com/meshgw/meshgw/dataplane/protocol/problem"
	"github.com/meshgw/meshgw/dataplane/socket"
	"github.com/meshgw/meshgw/dataplane/tcpproxy"
	"github.com/meshgw/meshgw/dataplane/upstream"
	"github.com/meshgw/meshgw/dataplane/upstream/endpoint"
	"github.com/meshgw/meshgw/failover"
	"github.com/meshgw/meshgw/routetable"
)

// This file hands a long connection over to package tcpproxy, whether it belongs to a TCP route or an HTTP request has
// upgraded it. The connection's exchange stays open until the relay ends.

const (
	// stopGrace is how long the peers may take to accept the remaining data when this node ends their connection.
	stopGrace = time.Second

	// endpointHeader is the header in which a gateway tells another gateway which TCP endpoint it has connected to. Its
	// value is the endpoint's URL. If the URL has a host name, a space and the IP address follow.
	endpointHeader = "x-meshgw-endpoint"
)

// defaultKeepAlive is the TCP keep-alive of long connections, and the same as that of clients' connections. It lets an
// idle connection survive an outage of two minutes.
var defaultKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 15 * time.Second, Count: 9}

var errRouteDeleted = errors.New("the route was deleted")

// relayPlan is what startRelay needs from an exchange.
type relayPlan struct {
	config      tcpproxy.Config
	path        tcpproxy.Path
	lease       *upstream.Lease
	upstream    *live.Upstream
	endpoint    *endpoint.Endpoint
	isTCP       bool
	isForwarded bool
}

// planRelay prepares a relay between the client and the endpoint of x. received was already read from client.
func (c *servedConn) planRelay(x *exchange.Exchange, client net.Conn, received []byte) *relayPlan {
	fromEndpoint := bytes.Clone(x.Attempt.Conn.Buffered())
	plan := &relayPlan{
		path:        pathOf(x),
		lease:       &x.Attempt.Lease,
		upstream:    x.Target.Upstream,
		endpoint:    x.Attempt.Endpoint,
		isTCP:       isTCP(x),
		isForwarded: x.Forwarded != nil,
	}
	plan.config = c.relayConfig(x,
		tcpproxy.Side{Conn: client, Received: received, OwesRecord: c.secure},
		tcpproxy.Side{Conn: x.Attempt.Conn.Detach(), Received: fromEndpoint},
	)
	forgetResponseHead(x)
	if plan.isTCP {
		forgetTable(x)
	}
	return plan
}

// handOverToRelay starts the relay once the connection's goroutine has returned. finish ends the exchange.
func (c *servedConn) handOverToRelay(plan *relayPlan, finish func(tcpproxy.Result)) {
	c.handOver = func() {
		c.handOver = nil // otherwise the plan would stay in memory
		c.startRelay(plan, finish)
	}
}

// forgetResponseHead drops the head of the endpoint's response, which would keep its whole read buffer in memory.
func forgetResponseHead(x *exchange.Exchange) {
	x.Attempt.Response.Reason = nil
	x.Attempt.Response.Fields = nil
	x.Scratch.ResponseMemory = upstream.ResponseMemory{}
	x.Scratch.ConnectionOptions = nil
}

// pathOf returns where the connection of x goes.
func pathOf(x *exchange.Exchange) tcpproxy.Path {
	e := x.Attempt.Endpoint
	if e.Gateway != "" {
		path := tcpproxy.Path{Route: x.Route.Name, Gateway: e.Gateway}
		if value, count := message.Named(x.Attempt.Response.Fields, endpointHeader); count == 1 {
			path.Remote.URL, path.Remote.IP, _ = strings.Cut(string(value), " ")
			path.Remote.Region = e.State.Region()
		}
		return path
	}
	server := tcpproxy.ServerOf(e, x.Attempt.Conn)
	if x.Forwarded != nil {
		return tcpproxy.Path{Route: string(x.Forwarded.Route), Server: server, Gateway: string(x.Forwarded.Node)}
	}
	return tcpproxy.Path{Route: x.Route.Name, Server: server}
}

// appendEndpointHeader appends the line of endpointHeader to a response head.
func appendEndpointHeader(head []byte, e *failover.Endpoint) []byte {
	value := strings.TrimSpace(e.URL() + " " + e.Address())
	return append(head, endpointHeader+": "+value+"\r\n"...)
}

// isTCP reports whether x, which has reached an endpoint, is the connection of a TCP route.
func isTCP(x *exchange.Exchange) bool { return x.Target.Upstream.Protocol == routetable.TCP }

// relayConfig returns the settings of the relay for x.
func (c *clientConn) relayConfig(x *exchange.Exchange, client, server tcpproxy.Side) tcpproxy.Config {
	s := c.server
	cfg := tcpproxy.Config{
		Client:   client,
		Endpoint: server,
		Idle:     tcpproxy.DefaultIdle,
		Poller:   s.clients.idle,
		Pauses:   &s.pauses,
		Memory:   &x.Memory,
	}
	setKeepAlive(&cfg, x.Target.Upstream.Spec.TCPKeepAlive)
	idle, hasIdle := x.IdleTimeout()
	if hasIdle {
		cfg.Idle = idle
	}
	if isTCP(x) {
		cfg.IsStrict = x.Target.Upstream.IsStrict()
		cfg.IsFenced = cfg.IsStrict && x.Forwarded != nil
		return cfg
	}
	cfg.Client.MaxStall = x.ClientPause()
	switch {
	case hasIdle:
		cfg.Endpoint.MaxStall = idle
	case x.Attempt.Endpoint.Gateway != "": // the other gateway judges the endpoint
		cfg.Endpoint.MaxStall = cmp.Or(x.Target.Timeouts.Idle, tcpproxy.DefaultMaxStall)
	default:
		cfg.Endpoint.MaxStall = tcpproxy.DefaultMaxStall
	}
	return cfg
}

// setKeepAlive chooses the TCP keep-alive of both sides. own is the upstream's setting, and may be nil.
func setKeepAlive(cfg *tcpproxy.Config, own *routetable.TCPKeepAlive) {
	cfg.Endpoint.KeepAlive = &defaultKeepAlive
	if own == nil {
		return
	}
	config := defaultKeepAlive
	config.Idle = cmp.Or(time.Duration(own.Idle), config.Idle)
	config.Interval = cmp.Or(time.Duration(own.Interval), config.Interval)
	config.Count = cmp.Or(own.Probes, config.Count)
	cfg.Client.KeepAlive = &config
	cfg.Endpoint.KeepAlive = &config
}

// startRelay records the connection and starts its relay. When the relay ends, it calls finish and closes the connection.
func (c *clientConn) startRelay(plan *relayPlan, finish func(tcpproxy.Result)) {
	s := c.server
	_ = plan.config.Endpoint.Conn.SetDeadline(time.Time{}) // an error shows in the relay
	_ = c.SetDeadline(time.Time{})
	c.limitUnsent()
	record := &tcpproxy.Record{Path: plan.path, Lease: plan.lease}
	unregister := func() {}
	isTCP := plan.isTCP // the closure must not keep the plan
	plan.config.Done = func(result tcpproxy.Result) {
		unregister()
		s.clients.relays.Remove(record)
		c.relay.Store(nil)
		if isTCP {
			s.load.Inflight.Add(1) // finish subtracts it
		}
		finish(result)
		if !isTCP || result.Err != nil || !c.closeIfEnded() {
			c.closeGracefully()
		}
		c.unregister()
	}
	relay := tcpproxy.New(plan.config)
	record.Relay = relay
	if !plan.isForwarded {
		hasRoute := func(route string) bool { return s.table.Load().CompiledRoute(route) != nil }
		unregister = s.tunnels.Add(plan.path.Route, func() { c.stopRelay(relay, errRouteDeleted) }, hasRoute)
	}
	s.clients.relays.Add(record, plan.upstream, plan.endpoint, s.regions.Mesh.Load())
	if isTCP {
		s.load.Inflight.Add(-1) // an open TCP connection is not a request in flight
	}
	c.relay.Store(relay)
	relay.Start()
	if c.state.Load() == connClosed { // closeNow has not found the relay
		c.stopRelay(relay, net.ErrClosed)
	}
}

// closeIfEnded is called when both sides have half-closed the connection. It closes a plain connection whose client
// has all data, and reports whether it did.
func (c *clientConn) closeIfEnded() bool {
	if c.secure || c.tcp.TCPConn == nil {
		return false
	}
	if unacked, _ := socket.Unacked(socket.Raw(&c.tcp)); unacked > farewell {
		return false
	}
	c.state.Store(connClosed)
	_ = c.tcp.Close()
	return true
}

// noteRelayEnd records the result of its relay in x, and returns the error with which the exchange ends.
func noteRelayEnd(x *exchange.Exchange, result tcpproxy.Result) error {
	x.Result.BytesIn += result.In
	x.Result.BytesOut = result.Out
	if !isTCP(x) {
		return result.Err
	}
	x.Attempt.Relayed = result.Lasted
	return relayError(x, result)
}

// stopRelay ends the connection's relay on this node's initiative. Only a reset shows the peers that their transfer is
// incomplete, except with WebSocket, whose frames show that.
func (c *clientConn) stopRelay(relay *tcpproxy.Relay, cause error) {
	if c.webSocket.Load() != nil {
		relay.Close(cause)
	} else {
		relay.Abort(cause, stopGrace)
	}
}

// forgetTable removes the references to the route table from x. A connection may stay open for weeks, and each
// connection would otherwise keep another version of the whole table in memory.
func forgetTable(x *exchange.Exchange) {
	rule := *x.Route
	rule.Table = nil
	x.Route = &rule
	x.Table = nil
	x.Trial = nil
}

// relayError records in x why this node has ended a TCP connection, or returns the error of the side that has failed.
func relayError(x *exchange.Exchange, result tcpproxy.Result) error {
	err := result.Err
	if errors.Is(err, tcpproxy.ErrEndpointFailed) {
		// In TLS 1.3, the endpoint rejects a client certificate after the handshake.
		x.Attempt.Endpoint.NoteError(err)
	}
	switch {
	case err == nil, result.ClientHadFinished: // PostgreSQL, for example, ends every TLS session with a reset
	case errors.Is(err, tcpproxy.ErrIdle):
		x.Result.Reject(problem.Error{
			Code:   problem.UpstreamTimeout,
			Detail: "The connection was closed after timeouts.idle without any data.",
		})
	case errors.Is(err, tcpproxy.ErrUnhealthy):
		x.Result.Reject(problem.Error{
			Code:   problem.NoHealthyUpstream,
			Detail: "The connection was reset because its endpoint failed a strict health check.",
		})
	case errors.Is(err, tcpproxy.ErrGatewayLost):
		x.Result.Reject(problem.Error{
			Code:   problem.NoHealthyUpstream,
			Detail: "The connection was reset because its upstream is strict and the other region's gateway was lost.",
		})
	case errors.Is(err, errRouteDeleted):
		x.Result.Reject(problem.Error{
			Code:   problem.NoRoute,
			Detail: "The connection was reset because its route was deleted.",
		})
	case errors.Is(err, tcpproxy.ErrEndpointFailed):
		// A client can cause a reset, so it opens no breaker.
		return &exchange.IncompleteError{Kind: failover.Canceled, Err: err}
	default:
		return exchange.ErrClientClosed
	}
	return nil
}
