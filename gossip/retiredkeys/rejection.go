package retiredkeys

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/meshrecord"
	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A rejection is what a node tells a caller whose gossip key it lacks. Only retiredAt and claim are authenticated, and
// only if there is a proof.
type rejection struct {
	keyID     []byte // of the rejecter's primary key
	claim     meshrecord.Claim
	retiredAt uint64 // in milliseconds; zero unless the caller's key is retired
	proof     []byte
}

// The fields of the message KeyRejection in gossip.proto.
const (
	fieldKeyID     = 1
	fieldClaim     = 2
	fieldRetiredAt = 3
	fieldProof     = 4
)

// Explain returns what this node appends when it rejects the key with an ID. nonce is from the caller's handshake.
func (l *List) Explain(keyID, nonce []byte) []byte {
	l.mu.Lock()
	r := rejection{keyID: l.primary, claim: l.cfg.Record.Claim()}
	l.mu.Unlock()
	if retired := l.find(keyID); l.applies(retired) {
		r.retiredAt = uint64(retired.at.UnixMilli())
		r.proof = r.sign(retired.verifier, nonce)
	}
	return r.encode()
}

// Judge reads the explanation with which another node has rejected key. If it proves that the key is retired, Judge
// records that. It reports whether the rejection says nothing about this node, because the rejecter belongs to another
// mesh or has a retired key itself.
func (l *List) Judge(key, nonce, explanation []byte) (isIrrelevant bool) {
	r, ok := decodeRejection(explanation)
	if !ok {
		return false
	}
	if l.cfg.Record.ID() != 0 && !l.cfg.Record.IsOwn(r.claim) {
		return true
	}
	if hmac.Equal(r.proof, r.sign(deriveVerifier(key), nonce)) {
		l.write(key, r.retiredAt, encodeRetirement(key, r.claim.ID()))
	}
	return l.applies(l.find(r.keyID))
}

// sign returns the proof. The nonce keeps it from being replayed.
func (r rejection) sign(verifier, nonce []byte) []byte {
	mac := hmac.New(sha256.New, verifier)
	mac.Write(slices.Concat(nonce, binary.BigEndian.AppendUint64(nil, r.retiredAt), r.claim))
	return mac.Sum(nil)
}

func (r rejection) encode() (b []byte) {
	b = protowire.AppendBytes(protowire.AppendTag(b, fieldKeyID, protowire.BytesType), r.keyID)
	b = protowire.AppendBytes(protowire.AppendTag(b, fieldClaim, protowire.BytesType), r.claim)
	if r.proof != nil {
		b = protowire.AppendVarint(protowire.AppendTag(b, fieldRetiredAt, protowire.VarintType), r.retiredAt)
		b = protowire.AppendBytes(protowire.AppendTag(b, fieldProof, protowire.BytesType), r.proof)
	}
	return b
}

func decodeRejection(data []byte) (r rejection, ok bool) {
	err := protofields.Message{
		fieldKeyID: &r.keyID, fieldClaim: (*[]byte)(&r.claim), fieldRetiredAt: &r.retiredAt, fieldProof: &r.proof,
	}.Read(data, 0)
	return r, err == nil && len(r.keyID) == keyIDSize
}
