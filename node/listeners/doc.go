// Package listeners opens and closes the ports of a node, except those of gossip and DNS. The data plane and the
// admin server accept the connections.
//
// There are two kinds of listener. Read the file of the kind that you need first:
//
//   - settings.go has FromSettings, the listeners of the node's settings: http, https, listen.more, mesh and admin.
//     They are opened once, at the start. openForClient applies the options of a listener for clients.
//   - table.go has FromTable, the listeners of the route table, which are opened and closed while the node runs.
//     listen applies the options of a port, and listenerTLS applies those of TLS. table_moves.go handles a listener
//     that changes its port.
//
// Both kinds use http3.go for their UDP ports, and tickets.go to resume TLS sessions. addresses.go reports where
// the node listens. README.md has the steps for adding a listener option.
package listeners
