// Package combinations tests that every pair of features works together.
//
// The catalogue (catalogue_test.go) has an entry for each way to use a feature. The tests merge entries into routes
// (combination_test.go), serve them on two nodes in two regions (mesh_test.go), and check the rules that hold on any
// route (rules_test.go and probes_test.go). Behaviour that the manual documents may break a rule (exceptions_test.go).
//
// With -short, only the single entries run. Without it, all pairs run too, and MESHGW_FULL=1 adds random triples and
// canary rollouts. These flags follow the package in the command line of go test:
//
//	-only NAME     runs only the combinations with this entry
//	-program FILE  tests this build of meshgw, such as an earlier release
//	-seed N        repeats the triples of an earlier run
//	-update        rewrites the list of pairs that validation objects to
package combinations
