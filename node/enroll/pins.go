package enroll

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// maxPins bounds the keys that a node pins itself. Twice as many are accepted from other nodes, because both
// sides of a partition may have reached the bound.
const maxPins = 5000

// A pin ties a node's name to its public keys. The node that admitted it has signed the pin.
type pin struct {
	Name          string `json:"name"`
	SigningKey    []byte `json:"signing_key"`    // PKIX
	EncryptionKey []byte `json:"encryption_key"` // X25519
	InvitedBy     string `json:"invited_by,omitempty"`
	Serial        int    `json:"serial"`     // counts the machines that have had this name
	Generation    uint64 `json:"generation"` // state.Generation when the node joined

	proof signed
}

// signPin returns the pin with its proof.
func (id *Identity) signPin(p pin) (_ pin, err error) {
	p.proof, err = id.sign(forPin, p)
	return p, err
}

// pins are the pinned keys by the fingerprint of the signing key. The pins of nodes that have left stay until the
// next revocation, because those nodes may have signed other pins. The methods return changed copies.
type pins map[string]pin

// MarshalJSON encodes the pins with their signatures.
func (all pins) MarshalJSON() ([]byte, error) {
	proofs := make([]signed, 0, len(all))
	for _, key := range slices.Sorted(maps.Keys(all)) {
		proofs = append(proofs, all[key].proof)
	}
	return json.Marshal(proofs)
}

// UnmarshalJSON decodes pins. It does not verify them: use merge for pins that arrive by gossip.
func (all *pins) UnmarshalJSON(data []byte) error {
	var proofs []signed
	if err := json.Unmarshal(data, &proofs); err != nil {
		return err
	}
	*all = pins{}
	for _, proof := range proofs {
		p := pin{proof: proof}
		if err := json.Unmarshal(proof.Body, &p); err != nil {
			return err
		}
		(*all)[fingerprint(p.SigningKey)] = p
	}
	return nil
}

// current returns the fingerprint of the newest key for each node name.
func (all pins) current() map[string]string {
	newest := map[string]string{}
	for key, p := range all {
		other, ok := newest[p.Name]
		isNewer := cmp.Or(cmp.Compare(p.Serial, all[other].Serial), cmp.Compare(key, other)) > 0
		if !ok || isNewer {
			newest[p.Name] = key
		}
	}
	return newest
}

// add pins the keys of a node that joins. It replaces the keys of an earlier machine with the same name.
func (all pins) add(signer *Identity, p pin) (pins, error) {
	key := fingerprint(p.SigningKey)
	newest, taken := all.current()[p.Name]
	switch _, known := all[key]; {
	case known && newest == key:
		return all, nil
	case known:
		return nil, errors.New("this machine's key has been replaced, or belongs to another node name")
	case len(all) >= maxPins:
		return nil, fmt.Errorf(
			"%d nodes have joined since the last revocation: revoke a former node with 'meshgw remove NODE --revoke', which forgets all former nodes",
			maxPins,
		)
	case taken:
		p.Serial = all[newest].Serial + 1
	}
	p, err := signer.signPin(p)
	next := pins{key: p}
	maps.Copy(next, all)
	return next, err
}

// merge adds the pins that a pinned node has signed in this generation. The gossip key and the CA key are
// therefore not enough to pin a key, and a revoked node's pin cannot be replayed.
func (all pins) merge(others pins, generation uint64) pins {
	next := maps.Clone(all)
	bySigner := map[string][]string{}
	for key, p := range others {
		if _, known := all[key]; !known && p.Generation == generation {
			bySigner[p.proof.Signer] = append(bySigner[p.proof.Signer], key)
		}
	}
	for signers := slices.Collect(maps.Keys(all)); len(signers) > 0; signers = signers[1:] {
		for _, key := range bySigner[signers[0]] {
			if len(next) < 2*maxPins && others[key].proof.verify(forPin, next[signers[0]], new(pin)) == nil {
				next[key] = others[key]
				signers = append(signers, key)
			}
		}
	}
	return next
}
