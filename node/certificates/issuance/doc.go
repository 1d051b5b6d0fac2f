// Package issuance decides which node requests the certificate for a host name from an ACME CA, and
// when. The whole mesh therefore places only one order for each name.
//
// Store (store.go) is the replicated state. It holds the certificates with their keys, the ACME
// account, and the result of each order. Plan (plan.go) returns the certificates that a node has to
// request now. record.go defines the records and their encoding, retry.go computes the backoff after a
// failure, and clean.go removes old records. ondemand.go has the names that an application allows at a
// handshake, and pieces.go sends their certificates in gossip packets. agenda.go and limits.go keep
// the cost of planning independent of the number of names. renewals.go detects faults that affect all
// names, and import.go takes over existing certificates.
//
// Rendezvous hashing assigns each name to one live node. Another node takes over the name when that
// node has been gone for two minutes, or reports that it cannot reach the CA. A node records an order
// before it places it, so that a node that takes over waits for the result. Records are replicated only
// over encrypted gossip. The copy on disk is encrypted with the gossip key, and is encrypted again
// before a key is removed.
//
// The package is pure: it takes the current time as an argument, and does no I/O. Records use wall
// clock times, because certificates do.
package issuance
