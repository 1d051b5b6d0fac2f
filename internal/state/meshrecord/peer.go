package meshrecord

// A Peer is what a starting node has found at the address of a seed or of a known peer.
type Peer struct {
	Addr   string // IP and port, or the seed itself if its name was not found
	IsSeed bool   // the address is a seed of this node, or of an incomplete node that it has asked
	Self   bool   // the address is this node's own

	// Err is nil if a node has answered that may belong to this node's mesh.
	Err error
	// Silent means that Err arose because no connection was made, or because a node of another mesh or an outdated
	// node has rejected the gossip key.
	Silent bool

	Name, NodeID string
	Status       Status
}

// HasAnswered reports whether another node has answered, and may belong to this node's mesh.
func (p Peer) HasAnswered() bool { return p.Err == nil && !p.Self }
