// Package crdt provides the building blocks of replicated state (conflict-free replicated data
// types):
//
//   - Stamp (stamp.go), a Lamport timestamp, orders writes without clocks.
//   - Map (map.go) is a replicated map of opaque values. Every node has a replica, and
//     merging replicas is commutative, associative and idempotent, so the replicas
//     converge regardless of the order in which updates arrive.
//   - A tracked Map (tracked.go) remembers which writes it has seen (seen.go), so that a deleted
//     key stays deleted after its tombstone is gone. An expiring Map (expiring.go) forgets the
//     writes whose values have ended.
//   - A dated value (dated.go) is for a key that any node may create. The oldest value wins.
//   - Summary and Missing (summary.go) replace Digest and Delta for a large Map.
//   - Entry (message.go) reads and writes the messages of a Map.
//
// It reads no clock, and holds no lock while it calls other packages.
package crdt
