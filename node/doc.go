// Package node assembles a gateway from its parts, and starts and stops them in order. It is the only
// package that connects the data plane, gossip and the admin port.
//
// Read gateway.go first. The type gateway is a running node, and Node (node.go) adds what only the admin API
// needs. The prefix of a file says what it holds:
//
//   - gateway_: the assembly. gateway_open.go creates the parts, gateway_config.go passes the settings to gossip
//     and the data plane, and gateway_serve.go runs and stops the parts.
//   - api_: the methods of Node, with one subject in each file.
//   - mesh_: the adapters that connect limits, trials, endpoint health, ACME, DNS and enrollment to gossip.
//   - local_: the settings, log, clock and machine of this process.
//   - observability_: metrics, recent requests and traces.
//
// The replicated states are listed in states.go, and their empty replicas in states_empty.go. The optional features
// are in features.go.
//
// The work itself is done in the subpackages, which do not know Node. These decide how a node starts and stops:
//
//   - internal/listeners opens the ports of the settings and of the route table.
//   - internal/startup fetches the states of the mesh, and decides when a starting node has all that it needs.
//   - internal/availability decides whether the node takes requests, and reports that to the mesh.
//   - internal/members knows the other nodes, and internal/reach decides which of them this node can reach.
package node
