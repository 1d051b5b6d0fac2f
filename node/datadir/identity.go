package datadir

import (
	"fmt"

	"github.com/google/uuid"
)

const identityFile = "identity.json"

// Identity identifies a node independently of its address.
type Identity struct {
	ID          string `json:"id"`
	Incarnation uint32 `json:"incarnation"`    // number of starts
	Node        string `json:"node,omitempty"` // name of the node
}

// BeginAs returns the identity for this start and saves it first, so that each start has its
// own incarnation even after a crash. If the directory belongs to a node with another name, it
// is a copy, for example from a cloned machine. The node then gets a new identity, because the
// mesh could not tell the two apart. If the disk is full, the node gets an identity for this start
// only, as if it had lost its disk: it can serve, and the next start must not repeat an incarnation.
func (d *Dir) BeginAs(node string) (Identity, error) {
	id, err := ReadJSON[Identity](d, identityFile)
	if err != nil {
		return id, fmt.Errorf("read identity: %w", err)
	}
	if id.Node != "" && node != "" && id.Node != node {
		d.log.Warn().Str("was", id.Node).Msg("the data directory belonged to another node; using a new identity")
		id = Identity{}
	}
	if id.ID == "" {
		id = Identity{ID: uuid.NewString()}
	}
	id.Incarnation++
	id.Node = node
	if err := d.WriteJSON(identityFile, id); err != nil {
		d.log.Error().
			Err(err).
			Msg("the data directory cannot be written: this node starts with what is there, and saves no changes")
		return Identity{ID: uuid.NewString(), Incarnation: 1, Node: node}, nil
	}
	return id, nil
}

// ForgetIdentity makes the next start create a new identity.
func (d *Dir) ForgetIdentity() { d.Remove(identityFile) }
