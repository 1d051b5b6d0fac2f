package issuance

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/meshgw/meshgw/internal/state/crdt"
)

// A certificate does not fit into a gossip packet. Peers can fetch it by comparing summaries, but that costs more the
// more certificates there are. In a mesh with names on demand, changes are therefore sent in pieces that do fit. The
// regular comparison repairs a change of which a piece was lost.

const (
	// fieldPiece is a field of a message for Merge. A message with this field has no other field.
	fieldPiece = 15
	pieceHead  = 8 + 2    // bytes: the hash of the whole change, the index of the piece, and the number of pieces
	pieceFrame = 4        // bytes: the tag and the length of the field
	minPacket  = 256      // bytes; smaller packets would need more pieces than a byte can count
	maxSplit   = 16 << 10 // bytes of a change that is sent in pieces
	maxJoining = 256      // changes whose pieces are remembered
)

// pieces splits changes for sending, and joins the pieces that arrive. It is safe for concurrent use.
type pieces struct {
	mu      sync.Mutex // guards the fields below
	unsent  [][]byte
	joining map[uint64][][]byte // by the hash of the change; nil once the change is complete
	arrived []uint64            // the keys of joining, oldest first
}

// next returns the next message of at most limit bytes, like crdt.Map.Changes. If mayBegin is false, it only finishes
// the change that it has already split.
func (p *pieces) next(records *crdt.Map, limit int, mayBegin bool) (data []byte, oversized bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.unsent) == 0 {
		if !mayBegin || limit < minPacket || limit >= maxSplit {
			return records.Changes(limit)
		}
		data, oversized = records.Changes(maxSplit)
		if len(data) <= limit {
			return data, oversized
		}
		p.unsent = split(data, limit)
	}
	data = p.unsent[0]
	p.unsent = p.unsent[1:]
	return data, oversized
}

func split(change []byte, limit int) (messages [][]byte) {
	parts := slices.Collect(slices.Chunk(change, limit-pieceFrame-pieceHead))
	hash := xxhash.Sum64(change)
	for i, part := range parts {
		piece := append(binary.BigEndian.AppendUint64(nil, hash), byte(i), byte(len(parts)))
		message := protowire.AppendTag(nil, fieldPiece, protowire.BytesType)
		messages = append(messages, protowire.AppendBytes(message, append(piece, part...)))
	}
	return messages
}

// join returns the change that message completes, or nil if pieces are missing. A message that is not a piece is
// returned as it is.
func (p *pieces) join(message []byte) ([]byte, error) {
	field, kind, n := protowire.ConsumeTag(message)
	if n < 0 || field != fieldPiece || kind != protowire.BytesType {
		return message, nil
	}
	piece, _ := protowire.ConsumeBytes(message[n:])
	if len(piece) <= pieceHead {
		return nil, crdt.ErrMalformed
	}
	hash := binary.BigEndian.Uint64(piece)
	index := int(piece[8])
	count := int(piece[9])
	part := piece[pieceHead:]
	if index >= count || len(part)*(count-1) > maxSplit || len(part) > maxSplit {
		return nil, crdt.ErrMalformed
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	parts := p.partsOf(hash, count)
	if len(parts) != count { // the change is complete, or another node has split it differently
		return nil, nil
	}
	parts[index] = bytes.Clone(part)
	if slices.ContainsFunc(parts, func(part []byte) bool { return part == nil }) {
		return nil, nil
	}
	p.joining[hash] = nil
	change := bytes.Join(parts, nil)
	if xxhash.Sum64(change) != hash {
		return nil, crdt.ErrMalformed
	}
	return change, nil
}

// partsOf returns the pieces of a change that have arrived. The caller holds p.mu.
func (p *pieces) partsOf(hash uint64, count int) [][]byte {
	if parts, known := p.joining[hash]; known {
		return parts
	}
	if p.joining == nil {
		p.joining = map[uint64][][]byte{}
	}
	if len(p.arrived) == maxJoining {
		delete(p.joining, p.arrived[0])
		p.arrived = p.arrived[1:]
	}
	p.arrived = append(p.arrived, hash)
	p.joining[hash] = make([][]byte, count)
	return p.joining[hash]
}

// allJoinPieces reports whether every node has reported names on demand. Other nodes may not know pieces.
func (s *Store) allJoinPieces() bool {
	scopes := s.Scopes()
	for _, scope := range scopes {
		if !scope.OnDemand {
			return false
		}
	}
	return len(scopes) > 0
}
