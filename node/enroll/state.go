package enroll

import (
	"crypto/rand"
	"errors"
	"fmt"
	"time"
)

// state is what an enrolled node keeps in StateFile, as JSON that is encrypted with the gossip key. Only the
// pins are gossiped. A state is immutable once it has been stored.
type state struct {
	Authority   authority   `json:"authority"`
	Pins        pins        `json:"pins"`
	Invitations invitations `json:"invitations,omitempty"`

	Generation uint64   `json:"generation"`         // grows with each attempt at a revocation
	Revoked    []string `json:"revoked,omitempty"`  // the names of the most recently revoked nodes
	Rotating   bool     `json:"rotating,omitempty"` // a revocation has begun and has not finished
}

func (s *state) lastRevoked() string {
	if len(s.Revoked) == 0 {
		return ""
	}
	return s.Revoked[len(s.Revoked)-1]
}

// Grant is what a new node receives from the mesh.
type Grant struct {
	State      state    `json:"state"`
	GossipKeys [][]byte `json:"gossip_keys"`           // the primary key first
	ExternalCA []byte   `json:"external_ca,omitempty"` // PEM; the CAs of nodes with certificates from elsewhere

	Seeds    []string          `json:"seeds"`
	Region   string            `json:"region,omitempty"` // the region of the invitation, if it has one
	Defaults map[string]string `json:"defaults"`         // settings of the inviting node, by flag name
}

// Found returns the grant for the first node of a mesh. If gossipKeys is empty, it generates a gossip key.
func Found(name string, id *Identity, gossipKeys [][]byte, now time.Time) (*Grant, error) {
	ca, err := newAuthority(now)
	if err != nil {
		return nil, err
	}
	if len(gossipKeys) == 0 {
		gossipKeys = [][]byte{newGossipKey()}
	}
	own, err := pins{}.add(id, pin{
		Name:          name,
		SigningKey:    id.publicKey(),
		EncryptionKey: id.decryption.PublicKey().Bytes(),
	})
	return &Grant{State: state{Authority: ca, Pins: own}, GossipKeys: gossipKeys}, err
}

func newGossipKey() []byte {
	key := make([]byte, 32) // AES-256
	_, _ = rand.Read(key)   // never fails
	return key
}

// applicant is a machine that asks to join.
type applicant struct {
	Token         string `json:"token"`
	Name          string `json:"name"`
	EncryptionKey []byte `json:"encryption_key"`

	// signingKey comes from the TLS handshake, which proves that the machine has the private key.
	signingKey []byte
}

var errRotating = errors.New("a revocation has not finished: wait for it, or run 'meshgw remove NODE --revoke' again")

// admit redeems a token and pins the applicant's keys. taken says why the applicant's name is not free, or is nil.
func (s *state) admit(self *Identity, a applicant, taken error, now time.Time) (err error) {
	key := fingerprint(a.signingKey)
	if s.Invitations, err = s.Invitations.redeem(Token{text: a.Token}.ID(), key, a.Name, now); err != nil {
		return err
	}
	if s.Rotating {
		return errRotating
	}
	if taken != nil && s.Pins.current()[a.Name] != key {
		return taken
	}
	if _, err := parsePublic(a.signingKey); err != nil {
		return err
	}
	if _, err := parseEncryptionKey(a.EncryptionKey); err != nil {
		return fmt.Errorf("the node's encryption key is invalid: %w", err)
	}
	s.Pins, err = s.Pins.add(self, pin{
		Name:          a.Name,
		SigningKey:    a.signingKey,
		EncryptionKey: a.EncryptionKey,
		InvitedBy:     s.Pins[self.fingerprint()].Name,
		Generation:    s.Generation,
	})
	return err
}
