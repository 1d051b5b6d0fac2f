package roster

// Tell is the former name of SetSelf.
//
// Deprecated: use SetSelf.
//
//go:fix inline
func (r *Roster) Tell(n Node) (changed bool) { return r.SetSelf(n) }

// Told is the former name of HasSelf.
//
// Deprecated: use HasSelf.
//
//go:fix inline
func (r *Roster) Told() bool { return r.HasSelf() }

// Forget is the former name of Delete.
//
// Deprecated: use Delete.
//
//go:fix inline
func (r *Roster) Forget(id string) { r.Delete(id) }

// RelaysTCP reports whether the node accepts TCP connections from other gateways.
//
// Deprecated: every supported node does.
func (n *Node) RelaysTCP() bool { return n.LimitMessages >= LimitCalls }
