// Package replica keeps one node's replica of the route table in sync with the other nodes.
//
// An edit becomes one changeset, which is applied atomically. The write with the newest Lamport
// timestamp wins, and both sides of a conflict stay in the history. Nodes compare digests, and send
// each other a delta with the missing changes. Merging is associative, commutative and idempotent, so
// messages may arrive late, twice or in any order.
//
// Store (store.go) is the entry point. The other files are:
//
//   - edit.go and prepare.go create edits.
//   - exchange.go exchanges changes with other replicas, in the format that wire*.go defines.
//   - state.go holds the merge rules, and bounds.go the size limits.
//   - history.go, past.go, conflict.go and provenance.go answer queries about the history.
//   - program.go and team.go say which objects controllers and teams own.
//   - takeback.go implements rollback and undo.
//
// The package is pure. Package gossip sends its messages, and package node writes its snapshots to
// disk.
package replica
