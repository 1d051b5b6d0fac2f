// Package sim tests whole meshes of real nodes in virtual time, over a simulated network
// and disks that fail. It has only tests.
//
// A seed determines one scenario, which consists of the number of nodes and a list of steps. Each step
// has its own random generator. The steps are edits, deletions, rollbacks, packet loss, delays, partitions,
// slow hosts, crashes, damaged disks, restarts and wrong clocks. After the last step, all faults end
// and the mesh has to recover.
//
// These invariants must hold on each node at all times:
//
//   - The version of its table never decreases.
//   - The table consists of whole changesets.
//   - Each edit that the node acknowledged is in the table, or was overwritten by a newer edit.
//
// After the mesh has recovered, the following must also be true:
//
//   - All nodes see each other.
//   - All tables, and all snapshots on disk, are equal byte for byte.
//   - The history has every acknowledged edit and no rejected edit. An acknowledged edit may be
//     missing only if all its copies on disk were destroyed.
//   - Each object has the value of its newest write.
//   - All nodes together admit as many requests as a limit allows.
//
// Other scenarios (states_test.go) write each row of the state table that users write, with partitions, long
// absences, failing disks and more deletions than there are tombstones. At the end each node has exactly
// the acknowledged entries, in memory and on disk. These scenarios discover new rows automatically (rows_test.go).
// One more check needs no knowledge of a row, and so covers all rows (copies_test.go): merging an
// earlier copy of a row into a node that has recovered must change nothing.
//
// A node that has confirmed a change must still have it when it crashes and restarts alone, and a wait must give up
// on a failed node and name it (confirmations_test.go). A damaged state file must change nothing at other nodes, and
// its node must fetch the entries again (damagedfiles_test.go). A restored mesh must have exactly the data of its
// backup, and returning nodes of the old mesh must neither join it nor change it (restore_test.go).
//
// Three teams make random edits through partitions and crashes (teams_test.go). Only an area's team may serve its
// requests, and removing a team's objects must change no answer outside its areas.
//
// Scenarios with join tokens (nodenames_test.go) check that no two machines are admitted under one name.
//
// Scenarios with clients (TestClientSeeds) judge responses during faults and after them. README.md describes
// their rules, what they accept, and how to run and replay seeds.
package sim
