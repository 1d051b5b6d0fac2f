// Package bans keeps the list of banned clients that all nodes of the mesh share.
//
// Bans (bans.go) expires the bans, saves them, and lets the admin API change them. The other files are pure: they
// take the current time as an argument, and send nothing.
//
// List is the replicated list. Its operations are in list.go, and its messages and snapshots are in state.go.
// ended.go keeps expired bans from coming back. ban.go defines a single ban and its encoding. Set is a copy of the
// list for fast lookups on the request path.
package bans
