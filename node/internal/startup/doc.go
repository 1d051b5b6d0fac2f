// Package startup decides when a starting node has everything that it needs to serve requests.
//
// Read startup.go first. Startup.Run takes these steps in order:
//
//  1. It finds out which route table the mesh has (goal_table.go), and waits until the node serves that table.
//  2. It fetches the other states that are still missing (goal_states.go).
//  3. It waits until the node knows its peers and has opened the listeners of the route table.
//
// The first two steps are goals of one retry loop (loop.go), which asks the peers through a Fetcher (fetcher.go).
package startup
