// Package node assembles a gateway from its parts, and starts and stops them in order. It is the only
// package that connects the data plane, gossip and the admin port.
//
// The type gateway (gateway.go) is a running node. It only creates (open.go) and connects these parts:
//
//   - the settings, log and data directory of this process (localnode.go)
//   - metrics, recent requests and traces (observability.go)
//   - the table of replicated states (states.go)
//   - the ports (listen.go, tablelisteners.go, addresses.go) and the machine (environment.go)
//   - the report that the node sends to the mesh (report.go, load.go), and the exchange of endpoint
//     health (healthexchange.go)
//   - the monitor that decides which nodes this node can reach (internal/reach, gossipport.go)
//   - readiness (ready.go, tablediscovery.go), load shedding (shed.go) and draining (drain.go,
//     rotation.go)
//   - the adapters between the subpackages and gossip (limitmesh.go, trials.go, automatictls.go)
//
// Node (node.go) adds what only the admin API needs. Each part of the API has its own file, such as
// status.go, doctor.go and requests.go. The methods that only call a part are in delegates.go.
package node
