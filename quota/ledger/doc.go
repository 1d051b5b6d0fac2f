// Package ledger counts the use of monthly quotas, so that a bill has each request once.
//
// Each process seals its counts in numbered batches, and addresses them to a book. Only the book's keeper folds batches
// into it. A count is the sum of the opening balance, the books, and the batches that no book includes yet.
//
// Read ledger.go and book.go first. process.go knows whose counts may be missing. digest.go, delta.go and merge.go
// replicate a ledger, and the same encoding stores it. DESIGN.md gives the reasons.
package ledger
