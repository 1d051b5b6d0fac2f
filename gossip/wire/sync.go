package wire

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/protofields"
)

// A Sync compares two replicas of a State: each side sends its digest, and the changes that the
// other one lacks.
type Sync struct {
	State         string
	Digest, Delta []byte
}

const (
	fieldSyncState  = 1
	fieldSyncDigest = 2
	fieldSyncDelta  = 3
)

// Encode returns the encoding of s.
func (s Sync) Encode() []byte {
	b := protowire.AppendString(protowire.AppendTag(nil, fieldSyncState, protowire.BytesType), s.State)
	b = protowire.AppendBytes(protowire.AppendTag(b, fieldSyncDigest, protowire.BytesType), s.Digest)
	if s.Delta != nil {
		b = protowire.AppendBytes(protowire.AppendTag(b, fieldSyncDelta, protowire.BytesType), s.Delta)
	}
	return b
}

// DecodeSync decodes what Encode returned. The result shares memory with b.
func DecodeSync(b []byte) (s Sync, err error) {
	s.Digest = []byte{} // a missing digest means an empty one; nil would ask for everything
	var state []byte
	fields := protofields.Message{fieldSyncState: &state, fieldSyncDigest: &s.Digest, fieldSyncDelta: &s.Delta}
	if err := fields.Read(b, 0); err != nil {
		return Sync{}, err
	}
	s.State = string(state)
	return s, nil
}
