// Package replica keeps one node's replica of the route table in sync with the other nodes.
//
// An edit becomes one changeset, which is applied as a whole. The write with the newest
// Lamport timestamp wins; both sides of a conflict stay in the history. Nodes compare
// digests, and a delta has what the other node lacks. Merging is associative, commutative
// and idempotent, so messages may arrive late, twice or in any order.
//
// Store (store.go) is the entry point. edit.go and prepare.go make edits, exchange.go talks
// to other replicas, state.go holds the merge rules, wire*.go the message format, bounds.go
// the limits. history.go, past.go, conflict.go and provenance.go answer questions about the past,
// and takeback.go has rollback and undo.
//
// The package is pure: gossip sends its messages, and node writes its snapshots to disk.
package replica
