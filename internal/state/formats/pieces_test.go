package formats_test

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

func (s *schema) certificatePieces(t *testing.T) {
	const packet = 1250
	store := issuance.NewStore("https://ca.example/directory", func() {})
	store.SetScope("a", issuance.Scope{OnDemand: true})
	store.Succeed("a", "shop.example", issuance.Certificate{Chain: strings.Repeat("x", packet)})
	var pieces [2][]byte
	var change []byte
	for i := range pieces {
		data, _ := store.Changes(packet)
		m := s.decode(t, "Map", data)
		pieces[i] = m.Get(m.Descriptor().Fields().ByName("piece")).Bytes()
		change = append(change, pieces[i][10:]...)
	}
	for i, piece := range pieces {
		if binary.BigEndian.Uint64(piece) != xxhash.Sum64(change) || int(piece[8]) != i || int(piece[9]) != len(pieces) {
			t.Errorf("piece %d begins with %x", i, piece[:10])
		}
	}
	s.decode(t, "Map", change)
}
