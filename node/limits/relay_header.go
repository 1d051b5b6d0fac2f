package limits

import (
	"encoding/binary"
	"errors"

	"github.com/meshgw/meshgw/quota"
)

// headerSize must fit between the largest datagram of the limiter and the largest datagram of gossip.
const headerSize = 1 + 3*8

var errMalformed = errors.New("malformed relayed datagram")

type kind uint8

// Other nodes know these values, so they cannot change.
const (
	kindData kind = iota + 1
	kindProbe
	kindAnswer
)

// A header precedes the data. The node in the middle passes the datagram on unchanged.
type header struct {
	kind          kind
	from, via, to quota.NodeID
}

func (h header) append(b []byte) []byte {
	b = append(b, byte(h.kind))
	b = binary.LittleEndian.AppendUint64(b, uint64(h.from))
	b = binary.LittleEndian.AppendUint64(b, uint64(h.via))
	return binary.LittleEndian.AppendUint64(b, uint64(h.to))
}

func decode(datagram []byte) (h header, data []byte, err error) {
	if len(datagram) < headerSize || kind(datagram[0]) < kindData || kind(datagram[0]) > kindAnswer {
		return header{}, nil, errMalformed
	}
	return header{
		kind: kind(datagram[0]),
		from: quota.NodeID(binary.LittleEndian.Uint64(datagram[1:])),
		via:  quota.NodeID(binary.LittleEndian.Uint64(datagram[9:])),
		to:   quota.NodeID(binary.LittleEndian.Uint64(datagram[17:])),
	}, datagram[headerSize:], nil
}
