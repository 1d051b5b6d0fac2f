// Package tokens keeps the admin tokens that the mesh stores, and the rules that trust the tokens of identity
// providers. A rule is stored, listed, expired and revoked like a token.
//
// A token that is created at any node works at all nodes, and the mesh stores only its hash. A node that has seen a
// revocation never accepts that token again: entries.go explains why no merge can undo a revocation, and the state is
// left out of backups so that no restore can.
//
// store.go has the replica, changes.go the changes that operators make, and request.go the checks of their input.
// identify.go finds the caller for a bearer token, with signin.go for the tokens of providers.
package tokens
