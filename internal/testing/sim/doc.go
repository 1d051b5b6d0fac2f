// Package sim tests whole meshes of real nodes in virtual time, over a simulated network
// and disks that fail. It has only tests.
//
// A seed determines one scenario: the number of nodes, and a list of steps, each with its
// own random generator: edits, deletions, rollbacks, packet loss, delays, partitions, slow
// hosts, crashes, damaged disks, restarts, wrong clocks. After the steps all faults end,
// and the mesh has to recover.
//
// At every moment each node must keep these promises: the version of its table never
// decreases; the table consists of whole changesets; each edit that the node acknowledged
// is in it or was overwritten by a newer one. At the end all nodes see each other; all
// tables and snapshots on disk are equal byte by byte; the history has every acknowledged
// edit and no rejected one; each object has the value of its newest write. An acknowledged
// edit may be missing only if all its copies on disk were destroyed. And all nodes
// together admit as many requests as a limit allows.
//
// Other scenarios (states_test.go) write each row of the state table that users write, with partitions, long
// absences, failing disks and more deletions than there are tombstones. At the end each node has exactly
// the acknowledged entries, in memory and on disk. They find new rows by themselves (rows_test.go).
// One more check needs no knowledge of a row, and so covers all rows (copies_test.go): merging an
// earlier copy of a row into a node that has recovered must change nothing.
//
// A seed does not determine the order in which goroutines run, so a failure may need
// several runs to appear again.
//
//	go test ./internal/testing/sim                                      some seeds
//	MESHGW_SEEDS=1000 go test -run Seeds -timeout 30m ./internal/testing/sim
//	MESHGW_FULL=1 go test -run SecondDay -timeout 2h ./internal/testing/sim   two days, hour by hour
//	MESHGW_NODES=100 go test -run News -v ./internal/testing/sim   how fast changes spread in a mesh of that size
//	MESHGW_FROM=17 MESHGW_SEEDS=1 go test -run 'Seeds$' -count 20 ./internal/testing/sim
//
// Disks are directories below TMPDIR; a TMPDIR in memory makes the tests faster.
package sim
