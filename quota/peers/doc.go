// Package peers keeps what a node knows about the other nodes that share its limits. It knows nothing about keys, sends
// nothing and reads no clock. Package quota passes in what has happened, and asks which nodes to send messages to.
//
// A [Set] has one [Peer] for each known node, and changes with every message. [Set.Refresh] summarizes it in a [View],
// which never changes, so that requests can read it without a lock. Apart from a View and a [RoundTrip], nothing here
// may be used concurrently.
//
// The files, in reading order:
//
//	peer       one node: its state in the membership, and how it has failed or left
//	set        all nodes, and how a new member list changes them
//	view       the live nodes, the part of the mesh that they make up, and the recent changes
//	shares     which failed nodes still count when a limit is divided
//	silence    nodes that stop answering, pings, and the watch of a busy home
//	crashes    which nodes are told of a crash, and what they do with the news
//	calls      whether a node answers calls, and the answers that it got
//	roundtrip  measured round trips
//	timers     the durations, including the few that package quota shares
package peers
