package enroll

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/meshgw/meshgw/internal/state/datadir"
)

// rotationService takes a signed order and returns a signed receipt. Other nodes know the name, so it cannot change.
const rotationService = "rotate-mesh-keys"

// rotation is the attempt at a revocation in which a node takes part. It is not saved: after a restart the node
// works with the keys in its files, and the repeated command makes a new attempt.
type rotation struct {
	attempt string
	done    step
	keys    newKeys
}

// serveOrder serves rotationService.
func (n *Node) serveOrder(message []byte) ([]byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.checkEnrolled(); err != nil {
		return nil, err
	}
	o, coordinator, err := n.state.Load().readOrder(message, n.identity.fingerprint())
	if err == nil {
		err = n.takeStep(o)
	}
	if err != nil {
		n.refusalLog.Warn().Err(err).Msg("did not follow an order to replace the mesh's keys")
		return nil, err
	}
	switch o.Step {
	case stepPrepare:
		n.log.Info().Str("member", o.Revoked).Str("by", coordinator).Msg("began to revoke a node")
	case stepFinish:
		n.log.Info().Str("by", coordinator).Msg("replaced the gossip key and the mesh CA")
	}
	done := receipt{Attempt: o.Attempt, Step: o.Step, Generation: n.state.Load().Generation}
	confirmation, err := n.identity.sign(forReceipt, done)
	if err != nil {
		return nil, err
	}
	return json.Marshal(confirmation)
}

// takeStep follows an order. The caller holds n.mu.
func (n *Node) takeStep(o order) (err error) {
	switch r := n.rotation; {
	case o.Step == stepCheck:
		return n.check(o)
	case o.Step == stepPrepare:
		return n.prepare(o)
	case r == nil || r.attempt != o.Attempt || o.Step != r.done+1:
		return errors.New("the node has restarted, or another revocation has begun")
	case o.Step == stepAccept:
		err = n.acceptKeys(r.keys)
	case o.Step == stepUse:
		err = n.useKeys(r.keys)
	case o.Step == stepFinish:
		err = n.dropOldKeys(r.keys)
	default:
		err = fmt.Errorf("unknown step %d", o.Step)
	}
	if err == nil {
		n.rotation.done = o.Step
	}
	return err
}

// check returns why this node could not take part in a revocation.
func (n *Node) check(o order) error {
	if err := checkClock(n.now(), o.Time); err != nil {
		return fmt.Errorf("compared with the node that runs the command, %w", err)
	}
	if _, err := n.state.Load().remaining(o); err != nil {
		return err
	}
	if _, hasMeshCA, err := n.externalCAs(); err != nil {
		return err
	} else if hasMeshCA {
		return fmt.Errorf(
			"the file %s of mesh_tls.ca contains the automatic mesh CA, which would stay trusted. Remove that certificate from the file",
			n.cfg.MeshTLS.ExternalCA,
		)
	}
	// Rewriting the keyring without a change detects a read-only file.
	return n.changeKeyring(func(keys [][]byte) [][]byte { return keys })
}

func (n *Node) prepare(o order) error {
	r := &rotation{attempt: o.Attempt, done: stepPrepare}
	plain, err := n.identity.decrypt(o.keysInfo(), o.Keys)
	if err == nil {
		err = json.Unmarshal(plain, &r.keys)
	}
	if err == nil {
		err = r.keys.Authority.checkStarted(n.now())
	}
	if err == nil {
		err = n.update(func(s *state) error { return s.prepare(o) })
	}
	if err == nil {
		n.rotation = r
	}
	return err
}

// The node can start again after a crash at any point in the following three methods.

func (n *Node) acceptKeys(k newKeys) error {
	trusted, err := os.ReadFile(n.cfg.MeshTLS.CA)
	if err != nil {
		return err
	}
	if err := n.replaceTLSFile(n.cfg.MeshTLS.CA, append(trusted, k.Authority.pem()...)); err != nil {
		return err
	}
	return n.changeKeyring(func(keys [][]byte) [][]byte { return append(without(keys, k.Gossip), k.Gossip) })
}

func (n *Node) useKeys(k newKeys) error {
	// The gossip key comes first, so that the new CA key is never encrypted with the old gossip key.
	putFirst := func(keys [][]byte) [][]byte { return slices.Insert(without(keys, k.Gossip), 0, k.Gossip) }
	if err := n.changeKeyring(putFirst); err != nil {
		return err
	}
	if err := n.update(func(s *state) error { s.Authority = k.Authority; return nil }); err != nil {
		return err
	}
	if err := n.renew(); err != nil {
		return err
	}
	return n.parts.Reseal() // if this fails, the revocation stops before any node has dropped the old key
}

func (n *Node) dropOldKeys(k newKeys) error {
	err := n.changeKeyring(func(keys [][]byte) [][]byte {
		n.retireKeys(without(keys, k.Gossip)) // first, because a repeated step would not know the keys any more
		return [][]byte{k.Gossip}
	})
	if err != nil {
		return err
	}
	_, trusted := n.parts.TLS.Certificates()
	if err := n.replaceTLSFile(n.cfg.MeshTLS.CA, k.Authority.pem()); err != nil {
		return err
	}
	n.closeRevokedLinks(trusted)
	return n.update(func(s *state) error { s.Rotating = false; return nil })
}

func (n *Node) retireKeys(keys [][]byte) {
	if n.parts.RetireKey == nil {
		return
	}
	for _, key := range keys {
		n.parts.RetireKey(key)
	}
}

func without(keys [][]byte, key []byte) [][]byte {
	return slices.DeleteFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) })
}

// changeKeyring rewrites the keyring file and puts it into use.
func (n *Node) changeKeyring(change func(keys [][]byte) [][]byte) error {
	keys, err := n.gossipKeys()
	if err != nil {
		return err
	}
	path := n.cfg.Gossip.KeyringFile
	if err := datadir.ReplaceAnywhere(path, EncodeKeyring(change(keys))); err != nil {
		return fmt.Errorf("write the keyring: %w", err)
	}
	return n.parts.Mesh.ReloadKeys()
}
