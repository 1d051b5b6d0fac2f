// Package audit keeps the audit log: the replicated records of who has changed or exported what.
//
// Package admin decides which requests get a record. A Log (log.go) adds it to the replica (replica.go), which is a set
// that keeps the newest records of each role. The record is on disk once the journal (journal.go) has it, and the files
// of the whole state follow in the background. A list (list.go, calls.go) first fetches what the other nodes have.
package audit
