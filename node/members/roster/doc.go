// Package roster replicates the report that each node publishes about itself: its region, weight,
// addresses, load and route table version. Every node has the reports of all nodes.
//
// Each report belongs to an incarnation, which is a number that counts the starts of a node. A report
// from an earlier incarnation cannot replace it. A Roster (roster.go) is a gossip.State that holds each
// report as a Report (report.go, codec.go).
//
// After a route change, a Tally (tally.go) tracks which nodes serve the change, so that the nodes do
// not all have to report to each other. drainrequest.go defines the requests with which one node takes
// another node out of rotation.
//
// The package reads no clock and sends nothing.
package roster
