package trial

import (
	"net/netip"

	"github.com/cespare/xxhash/v2"
)

// Clients are hashed into buckets of equal size. The first ones get the candidate. Of the others,
// which keep the table, up to three times as many are compared with them.
const (
	CandidateBuckets = 20
	Buckets          = 80
)

// Split says which clients get the candidate. All nodes choose alike, and who has the candidate
// keeps it as the share grows. The zero Split gives it to nobody.
type Split struct {
	seed uint64
	// size is the number of hashes in a bucket, out of 1<<64.
	size uint64
}

// Split returns the split of t at a share.
func (t *Trial) Split(share Share) Split {
	return Split{
		seed: xxhash.Sum64String(t.Seed),
		size: uint64(min(share, MaxShare)) * ((1<<64 - 1) / (100 * percent * CandidateBuckets)),
	}
}

// Bucket returns the bucket of a client by the hash of its key, or -1 if it is not compared.
func (s Split) Bucket(hash uint64) int {
	if s.size == 0 {
		return -1
	}
	if at := mix(hash^s.seed) / s.size; at < Buckets {
		return int(at)
	}
	return -1
}

// mix is the finalizer of splitmix64: each bit of x changes about half of the result's bits.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// HashAddress returns the hash of a client that is known by its address. An IPv6 address counts by
// its /64 network, which one client has for itself.
func HashAddress(client netip.Addr) uint64 {
	if client.Is6() && !client.Is4In6() {
		prefix, _ := client.Prefix(64) // an IPv6 address has 64 bits
		client = prefix.Addr()
	}
	ip := client.As16()
	return xxhash.Sum64(ip[:])
}
