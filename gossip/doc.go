// Package gossip makes a node a member of the mesh, replicates state among the nodes,
// and lets nodes call each other. It treats the content of a state as opaque
// bytes. Serf runs inside it for membership and failure detection, so that the stock serf
// command works. DESIGN.md describes the protocol.
//
//   - Mesh (mesh.go, serf.go) starts and stops everything and has the exported methods.
//   - Membership: the member list (member.go, event.go), the search for seeds and missing
//     peers (join.go, identity.go) and this node's address (ownaddress.go).
//   - Replication: each State (state.go) has a replica on every node (replicator.go).
//     Changes are pushed to peers as messages. Anti-entropy compares digests and repairs
//     replicas that missed a change (sync.go).
//   - Calls: streams carry calls of services (call.go, tls.go), and single packets carry
//     datagrams (datagram.go).
//   - Hooks into memberlist (delegate.go) add our messages to Serf's and reject forged ones
//     (lamportguard.go).
//
// Code that does not depend on Serf or the member list is in subpackages: wire encodes
// messages, stream encrypts connections between nodes, transport lets Serf and this package
// share a port, seeds resolves seeds to addresses, and hostaddr finds this machine's address.
package gossip
