package quota

import "time"

// NodeID identifies a node, also after restarts and changes of its address.
type NodeID uint64

// MemberState is the state of a node in the membership.
type MemberState uint8

// The states of a member. Only Alive and Suspect members can be homes.
const (
	Alive   MemberState = iota
	Suspect             // this node cannot reach it, and leaves it a share of each limit as if it had failed
	Failed              // it disappeared without leaving
	Left                // it announced that it leaves
)

// A Member is a node that this node knows, whether it is alive or not.
type Member struct {
	ID          NodeID
	Incarnation uint32
	State       MemberState
	Refused     bool          // failed, and its address refuses connections: the process has ended
	RTT         time.Duration // estimated round trip, 0 = unknown; replaced by measurements

	// Deprecated: ServesCalls is ignored, because every supported release decides on calls.
	ServesCalls bool
	// Deprecated: Cooperates is ignored, because every supported release answers inquiries.
	Cooperates bool
}
