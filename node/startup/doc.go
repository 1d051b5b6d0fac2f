// Package startup decides when a starting node has everything that it needs to serve requests.
//
// Read startup.go first. Startup.Run takes these steps in order:
//
//  1. An incomplete node fetches all states from a complete peer, or founds a mesh (goal_complete.go).
//  2. The node finds out which route table the mesh has (goal_table.go), and waits until it serves that table.
//  3. A restarted node catches up on the other states (goal_states.go).
//  4. The node waits until it knows its peers and has opened the listeners of the route table.
//
// The first three steps are goals of one retry loop (loop.go), which asks the peers through a Fetcher (fetcher.go).
// round.go interprets their answers.
//
// datastate.go computes the node's data state, which decides what the node serves. outdated.go follows the gossip key,
// and damage.go recovers the damaged files. establish.go gives a young mesh its ID.
package startup
