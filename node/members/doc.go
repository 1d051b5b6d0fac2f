// Package members knows the other nodes of the mesh. Package reach decides which of them this node can reach.
//
// Read list.go first. A List combines what Serf knows about each member with the member's own report. It also
// answers which route files and tables the nodes have (routetable.go), and where they listen (listeners.go).
//
// The other files cover what Serf does not know:
//
//   - savedpeers.go saves the peers for the next start. After a restart, Serf lists only the live peers, so
//     unlisted.go finds the others, and absent.go makes them count for limits.
//   - cleanup.go deletes the reports of nodes that have gone.
//   - tableversions.go exchanges which version of the route table each node serves.
//   - unsupported.go and isolation.go log releases that are too old, and the loss of most of the mesh.
package members
