// Package datastate names the data states of a node, which say how far its copy of the mesh's data can be trusted.
//
// Package node/startup computes the state. It is never stored, and never sent to other nodes.
package datastate

// State is a data state. A higher state allows everything that a lower state allows.
type State int

// The states, from the highest to the lowest. The zero value is the highest state, so that an admin call that declares
// no state is never served from doubtful data.
const (
	Complete   State = -iota // The node has all data of its mesh.
	Damaged                  // The node has lost a file, and no complete peer has sent that state yet.
	Incomplete               // The node may lack tenants, suspensions and revocations.
	Empty                    // The node waits for the route table of its mesh.
	Outdated                 // The node's gossip key was retired before its process started.
)

// Any is the requirement that every state meets.
const Any = Outdated

// All returns the states, from the lowest to the highest.
func All() []State { return []State{Outdated, Empty, Incomplete, Damaged, Complete} }

// String returns the name that metrics and messages use.
func (s State) String() string {
	return [...]string{"complete", "damaged", "incomplete", "empty", "outdated"}[-s]
}

// HasTenants reports whether a node in this state can decide about stored tenants and their API keys.
func (s State) HasTenants() bool { return s >= Damaged }
