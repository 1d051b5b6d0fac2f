// Package canonical converts hosts and request targets to one canonical form, so that
// access rules cannot be bypassed by another spelling of the same URL. Input that servers
// interpret differently is rejected. All functions are pure.
//
// clientaddr.go defines the address of a client that a trusted proxy has reported in an unreadable form.
package canonical
