// Package doctor diagnoses a mesh from the reports of its nodes.
//
// Diagnose runs a fixed list of checks, each in a file of its own: routes, upstreams,
// members, load, failures, certificates and traffic. Each finding suggests a command to
// run next (commands.go). unfinished.go finds operations that were started and never
// completed. dependencies.go covers the regions, secrets and controllers on which the
// route table depends.
//
// The package has no I/O and no clock: package node collects the Facts of all nodes and
// calls Diagnose. Nodes exchange Facts as JSON, so fields can be added, but not changed.
package doctor
