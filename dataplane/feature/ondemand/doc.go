// Package ondemand implements scale to zero. One node of the mesh starts an upstream when requests are
// waiting for it, and stops the upstream when it is idle.
//
// For each upstream, all nodes rank the nodes in the same order (order.go). A node with waiting
// requests asks the first responsive node in that order to start the upstream, and repeats this every
// second. That node calls the start URL (ask.go, start.go). If it fails, the next node in the order is
// asked.
//
// The first node also stops the upstream (use.go, stop.go):
//
//  1. It asks all nodes when they last used the upstream.
//  2. If the upstream is idle, it asks again. Each node that is still idle holds back new requests from
//     then on (hold.go).
//  3. It records the stop in a replicated state (records.go), so that nodes that join or restart know
//     about it.
//  4. It calls the stop URL, and waits until the endpoints fail their probes.
//
// A node that holds back requests asks the stopping node to start the upstream. The stopping node calls
// the start URL only after step 4, and its response releases the requests.
//
// The key on_demand belongs to an upstream rather than a route, so its configuration is in routetable.
// Requests wait for the start between two attempts, in dataplane/step/forward.
package ondemand
