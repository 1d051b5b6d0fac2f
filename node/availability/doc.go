// Package availability decides whether a node takes requests, and reports that to the mesh.
//
// Read manager.go first. A Manager moves the node between the phases starting, serving, shedding and draining:
//
//   - drain.go takes the node out of rotation. drain_requests.go lets one node drain another, and drain_saved.go keeps
//     a drain over restarts.
//   - load.go measures the load, and shed.go rejects a share of the requests while the CPU is overloaded.
//   - report.go has the Report, through which the other nodes learn the phase, the weight and the load.
package availability
