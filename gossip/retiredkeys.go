package gossip

import (
	"bytes"
	"errors"

	"github.com/meshgw/meshgw/gossip/stream"
)

// RetiredKeys knows the gossip keys that the mesh has stopped using. Its methods must be safe for concurrent use, and
// must not change the Mesh's keys.
type RetiredKeys interface {
	// SetPrimary is called with the primary key when the keyring is loaded, and after each change.
	SetPrimary(key []byte)
	// Retire is called when Serf has removed a key, and Reinstate when Serf has made a key primary. A reload of the
	// keyring file calls neither, because one wrong file would then affect the whole mesh.
	Retire(key []byte)
	Reinstate(key []byte)
	// IsRetired reports whether a key is retired.
	IsRetired(key []byte) bool

	// Explain is stream.Server.Explain.
	Explain(keyID, nonce []byte) []byte
	// Judge is called with the explanation of a peer that has rejected key. It reports whether the rejection says
	// nothing about this node, and therefore counts as silence.
	Judge(key, nonce, explanation []byte) (isIrrelevant bool)
}

// noRetiredKeys is the RetiredKeys of a Config that has none.
type noRetiredKeys struct{}

func (noRetiredKeys) SetPrimary([]byte)          {}
func (noRetiredKeys) Retire([]byte)              {}
func (noRetiredKeys) Reinstate([]byte)           {}
func (noRetiredKeys) IsRetired([]byte) bool      { return false }
func (noRetiredKeys) Explain(_, _ []byte) []byte { return nil }
func (noRetiredKeys) Judge(_, _, _ []byte) bool  { return false }

// irrelevantKeyError is the rejection of this node's key by a node of another mesh, or by an outdated node.
type irrelevantKeyError struct{ error }

func (e irrelevantKeyError) Unwrap() error { return e.error }

// judgeRejection returns the error of a handshake. It marks a rejection that counts as silence.
func (n *localNode) judgeRejection(err error) error {
	rejection, ok := errors.AsType[*stream.KeyError](err)
	if !ok {
		return err
	}
	for _, key := range n.keyring().GetKeys() {
		isRejected := bytes.Equal(stream.KeyID(key), rejection.KeyID)
		if isRejected && n.cfg.RetiredKeys.Judge(key, rejection.Nonce, rejection.Explanation) {
			return irrelevantKeyError{err}
		}
	}
	return err
}
