// Package ondemand has one node of the mesh start an upstream when requests wait for it, and stop it when nobody uses it.
//
// All nodes have the same order of nodes for an upstream (order.go). A node at which requests wait asks the first
// node that answers, every second, and that node calls the start URL (ask.go, start.go). If it dies, the next node
// is asked.
//
// The first node also stops the upstream (use.go, stop.go):
//
//  1. It asks all nodes when they last used the upstream.
//  2. If the upstream is idle, it asks again, and each node that is still idle holds its requests from then on (hold.go).
//  3. It writes the stop to a replicated state (records.go), from which nodes that join or restart learn of it.
//  4. It calls the stop URL, and waits until the endpoints fail their probes.
//
// A node that holds requests asks the node that made the stop. That node calls the start URL only after step 4, and
// its answer ends the hold.
//
// The key on_demand belongs to an upstream, not to a route, so its configuration is in routetable. Requests wait for
// the start between two attempts, in dataplane/forward.
package ondemand
