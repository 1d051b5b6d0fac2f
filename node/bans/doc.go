// Package bans manages the banned clients on a node. It expires the bans, saves them, and lets the
// admin API change them. The replicated list is in package ban.
package bans
