// Package enroll lets a machine join a mesh with a token, renews the certificates of such nodes, and revokes the
// access of a node. docs/security.md describes what it protects against.
//
// Every enrolled node has two private keys that never leave it (identity.go), and a copy of the mesh CA
// (authority.go). The public keys are pinned on all other nodes (pins.go).
//
//   - Joining: token.go, invitations.go and reservations.go decide who is admitted, and join.go has both ends of the exchange.
//   - Renewal: each node signs its own certificate (node.go), and repairs it when it starts (start.go).
//   - Revocation: plan.go has the messages and the decisions, revoke.go runs on the node that received the
//     command, and rotate.go runs on every remaining node. links.go ends the requests from and to the revoked node.
//
// Only node.go, files.go, start.go, reservations.go, join.go, links.go, revoke.go and rotate.go use the disk, the network or the clock. Package setup
// prepares a machine for the commands init and join.
package enroll
