// Package node assembles a node from its parts, and starts and stops them in order. It is the only
// package that connects the data plane, gossip and the admin port.
//
// Read node.go first. The prefix of a file says what it holds:
//
//   - node_: the assembly. node_open.go creates the parts, node_config.go passes the settings to gossip and the
//     other parts, node_startup.go connects the record of the mesh with startup, node_events.go passes events between
//     the parts, and node_serve.go runs and stops them.
//   - api_: the admin port. api_calls.go collects the rows of the admin API, which the parts have beside their data.
//     The other files connect the status, drains and reloads to it.
//   - local_: the settings, log, clock and machine of this process.
//
// The replicated states are listed in states.go, and their empty replicas in states_empty.go. The optional features
// are in features.go.
//
// The work itself is done in the subpackages, which do not know Node. These decide how a node starts and stops:
//
//   - listeners opens the ports of the settings and of the route table.
//   - startup fetches the states of the mesh, and decides when a starting node has all that it needs.
//   - availability decides whether the node takes requests, and reports that to the mesh.
//   - members knows the other nodes, and members/reach decides which of them this node can reach.
package node
