// Package status describes a node: its status in the admin API, its metrics and traces, its answers to Serf queries,
// and the facts from which package doctor diagnoses the mesh. It may read all other parts, and no part imports it.
//
// Read reporter.go and status.go first. facts.go collects the facts of this node, and doctor.go those of all nodes.
package status
