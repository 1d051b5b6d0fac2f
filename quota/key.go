package quota

import (
	"encoding/binary"
	"sync"

	"github.com/dchest/siphash"
)

// A Key is a limit together with the client, tenant or other subject that it counts,
// as a hash. Keys are sent to other nodes; the names of clients are not.
type Key uint64

// A Secret is 16 random bytes that all nodes of a mesh share. Keys are hashed with it,
// so that outsiders can neither construct colliding names nor guess who is limited.
type Secret [16]byte

// Key returns the key of l for subject, hashed with SipHash-2-4 (Aumasson and
// Bernstein, 2012). It does not allocate.
func (s *Secret) Key(l *Limit, subject []byte) Key {
	return s.hash(subject, uint64(l.id()))
}

// longInputs has the buffers for subjects that do not fit on the stack, such as long header values.
var longInputs = sync.Pool{New: func() any { return new([]byte) }}

// hash returns the SipHash-2-4 of at most two words, followed by subject.
func (s *Secret) hash(subject []byte, words ...uint64) Key {
	k0, k1 := binary.LittleEndian.Uint64(s[:8]), binary.LittleEndian.Uint64(s[8:])
	var short [128]byte
	input := short[:0]
	for _, word := range words {
		input = binary.LittleEndian.AppendUint64(input, word)
	}
	if len(input)+len(subject) <= len(short) {
		return Key(siphash.Hash(k0, k1, append(input, subject...)))
	}
	long := longInputs.Get().(*[]byte)
	defer longInputs.Put(long)
	*long = append(append((*long)[:0], input...), subject...)
	return Key(siphash.Hash(k0, k1, *long))
}
