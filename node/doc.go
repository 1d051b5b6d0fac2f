// Package node assembles a node from its parts, and starts and stops them in order. It is the only
// package that connects the data plane, gossip and the admin port.
//
// Read node.go first. The prefix of a file says what it holds:
//
//   - node_: the assembly. node_open.go creates the parts, node_config.go passes the settings to gossip and the
//     other parts, node_startup.go connects the record of the mesh with startup, node_events.go passes events between
//     the parts, node_routes.go answers the route table's questions, and node_serve.go runs and stops the parts.
//   - api_: the admin port. api_calls.go gives the parts what their admin calls need. The other files connect the
//     status, drains and reloads to the port.
//   - local_: the settings, log, clock and machine of this process.
//
// parts.go lists the parts, each of which declares its own states, services, admin calls, loop, metrics and findings.
// features.go lists the optional features, and states_empty.go has the empty replicas with which a backup is checked.
//
// The work itself is done in the subpackages, which do not know Node. These decide how a node starts and stops:
//
//   - listeners opens the ports of the settings and of the route table.
//   - startup fetches the states of the mesh, and decides when a starting node has all that it needs.
//   - availability decides whether the node takes requests, and reports that to the mesh.
//   - members knows the other nodes, and members/reach decides which of them this node can reach.
package node
