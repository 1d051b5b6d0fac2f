// Package ondemand has one node of the mesh start an upstream when requests wait for it, and stop it when nobody uses it.
//
// Nodes share no state for this. All have the same order of nodes for an upstream (order.go). A node at which requests wait
// asks the first one that answers, every second, and that one calls the URL (start.go). If it dies, the next one is asked.
// The first one also asks all nodes from time to time whether they still use the upstream (stop.go).
//
// The key on_demand belongs to an upstream, not to a route, so its configuration is in routetable. Requests wait for
// the start between two attempts, in dataplane/forward.
package ondemand
