// Package doctor diagnoses a mesh from the reports of its nodes.
//
// Diagnose runs a fixed list of checks, each in a file of its own: routes, upstreams,
// members, load, failures, certificates and traffic. Each finding suggests a command to
// run next (commands.go). The doctor's own checks compare nodes or add up their traffic. A problem that one node can
// see by itself is described by the part that knows the cause, and the checks only merge
// such findings (reported.go). A new code of a part is also named in the check that shows it, and in
// docs/reference/doctor.md. Only the fields of api.Finding that JSON has reach the doctor.
//
// Routes are judged by their shares of failed, rejected and slow requests, with the rules of
// package trend. shares.go adds up the counts of all nodes. changes.go, failures.go and latency.go
// make one finding for each cause.
//
// The findings of all checks are then grouped by their cause (causes.go, lostregions.go), and each cause
// becomes one incident (incidents.go). The doctor's output and the status page show the incidents in that order.
//
// The package has no I/O and no clock: package node collects the Facts of all nodes and
// calls Diagnose. Nodes exchange Facts as JSON, so fields can be added, but not changed.
package doctor
