package datadir

import (
	"fmt"
	"time"
	"uuid"
)

const identityFile = "identity.json"

// Identity identifies a node independently of its address.
type Identity struct {
	ID          string `json:"id"`
	Incarnation uint32 `json:"incarnation"`    // grows with each start
	Node        string `json:"node,omitempty"` // name of the node
}

// An incarnation follows the clock, because the saved number goes back when a disk is restored from a snapshot. The
// node would then take the limit usage of its last process for its own, and ignore it.
//
// Unix time is too large: the versions of a node's entries begin at incarnation << 32, and nodes reject versions
// above 1 << 56. So the clock's count wraps around every 2.5 years, and the next start takes a new identity.
const (
	secondsPerIncarnation = 5
	clockIncarnations     = 16_000_000
	maxLead               = 24 * 60 * 60 / secondsPerIncarnation // how far quick restarts may run ahead of the clock
)

func clockIncarnation(now time.Time) uint32 {
	return uint32(max(now.Unix(), 0) / secondsPerIncarnation % clockIncarnations)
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
	clock := clockIncarnation(time.Now())
	if id.Incarnation > clock+maxLead {
		d.log.Info().Msg("the clock has been set back, or its count has wrapped around; using a new identity")
		id = Identity{}
	}
	if id.ID == "" {
		id = Identity{ID: uuid.New().String()}
	}
	id.Incarnation = max(id.Incarnation+1, clock)
	id.Node = node
	if err := d.WriteJSON(identityFile, id); err != nil {
		d.log.Error().
			Err(err).
			Msg("the data directory cannot be written: this node starts with what is there, and saves no changes")
		return Identity{ID: uuid.New().String(), Incarnation: 1, Node: node}, nil
	}
	return id, nil
}

// ForgetIdentity makes the next start create a new identity.
func (d *Dir) ForgetIdentity() { d.Remove(identityFile) }
