package meshrecord

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
)

// ID identifies an established mesh. A young mesh has the ID zero.
type ID uint64

// Derive returns the ID of a mesh with this limit secret. Both sides of a partition therefore derive the same ID.
func Derive(secret []byte) ID {
	sum := sha256.Sum256(append([]byte("meshgw mesh ID\x00"), secret...))
	return max(1, ID(binary.BigEndian.Uint64(sum[:])))
}

// String returns 16 hexadecimal digits, or "" for a young mesh.
func (id ID) String() string {
	if id == 0 {
		return ""
	}
	return fmt.Sprintf("%016x", uint64(id))
}

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || n == 0 {
		return fmt.Errorf("%q is not a mesh ID", text)
	}
	*id = ID(n)
	return nil
}

// A merge is an operator's order that one mesh becomes part of another.
type merge struct {
	From ID `json:"from"`
	Into ID `json:"into"`
}

// maxMerges bounds the merges that a mesh remembers, so that they fit into a packet.
const maxMerges = 32

// identity is a mesh's ID together with the merges that have formed the mesh.
type identity struct {
	ID     ID      `json:"id,omitzero"`
	Merges []merge `json:"merges,omitempty"`
}

// has reports whether id is the ID of the mesh, or of a mesh that was merged with it.
func (m identity) has(id ID) bool {
	return id == m.ID || slices.ContainsFunc(m.Merges, func(o merge) bool { return o.From == id || o.Into == id })
}

// overlaps reports whether two nodes belong to one mesh, although one of them may have missed a merge.
func (m identity) overlaps(other identity) bool {
	return m.has(other.ID) || slices.ContainsFunc(other.Merges, func(o merge) bool { return m.has(o.From) })
}

// with returns the identity after more merges. The result does not depend on their order, so all nodes agree on it.
func (m identity) with(merges ...merge) identity {
	all := slices.Concat(m.Merges, merges)
	if len(all) == 0 {
		return m
	}
	slices.SortFunc(
		all,
		func(a, b merge) int { return cmp.Or(cmp.Compare(a.Into, b.Into), cmp.Compare(a.From, b.From)) },
	)
	all = slices.Compact(all)
	if len(all) > maxMerges {
		return m
	}
	remains := func(o merge) bool {
		return !slices.ContainsFunc(all, func(later merge) bool { return later.From == o.Into })
	}
	// If two meshes were ordered into each other at the same time, no ID remains, and the lowest one wins.
	winner := all[max(0, slices.IndexFunc(all, remains))]
	return identity{ID: winner.Into, Merges: all}
}

// A Claim is how a node states its mesh in a message: the ID, followed by both IDs of each merge, in 8 bytes each. It
// is empty if the node has no ID, or runs a release without IDs. A packet may leave the merges out.
type Claim []byte

const idSize = 8

// ClaimOf returns the claim that has only an ID.
func ClaimOf(id ID) Claim { return identity{ID: id}.claim() }

func (m identity) claim() (c Claim) {
	if m.ID == 0 {
		return nil
	}
	c = binary.BigEndian.AppendUint64(c, uint64(m.ID))
	for _, o := range m.Merges {
		c = binary.BigEndian.AppendUint64(c, uint64(o.From))
		c = binary.BigEndian.AppendUint64(c, uint64(o.Into))
	}
	return c
}

// String returns the claim in hexadecimal.
func (c Claim) String() string { return hex.EncodeToString(c) }

// ParseClaim decodes what Claim.String has returned. Other text claims nothing.
func ParseClaim(text string) Claim {
	c, err := hex.DecodeString(text)
	if err != nil {
		return nil
	}
	return c
}

// ID returns the claimed ID.
func (c Claim) ID() ID {
	if len(c) < idSize {
		return 0
	}
	return ID(binary.BigEndian.Uint64(c))
}

// WithoutMerges returns the part of the claim that has the ID.
func (c Claim) WithoutMerges() Claim { return c[:min(len(c), idSize)] }

func (c Claim) identity() identity {
	m := identity{ID: c.ID()}
	rest := c[min(len(c), idSize):]
	for ; len(rest) >= 2*idSize && len(m.Merges) < maxMerges; rest = rest[2*idSize:] {
		if o := (merge{From: rest.ID(), Into: rest[idSize:].ID()}); o.From != 0 && o.Into != 0 {
			m.Merges = append(m.Merges, o)
		}
	}
	return m
}

// knownMesh is an identity with its encoding. It is immutable.
type knownMesh struct {
	identity
	encoded Claim
}

func newKnownMesh(m identity) *knownMesh { return &knownMesh{identity: m, encoded: m.claim()} }
