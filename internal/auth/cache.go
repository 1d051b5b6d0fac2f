package auth

import (
	"encoding/binary"
	"sync/atomic"
)

// associativity is the number of slots in which one credential may be.
const associativity = 4

// cache is a set-associative cache of fixed size. Its keys are SHA-256 hashes of
// credentials. A lookup takes no lock and does not allocate. If a bucket is full, an entry
// is evicted.
type cache[V any] struct {
	slots []atomic.Pointer[cacheEntry[V]]
}

type cacheEntry[V any] struct {
	sum   [32]byte
	value *V
}

// newCache returns a cache with size entries, which must be a multiple of the associativity.
func newCache[V any](size int) *cache[V] {
	return &cache[V]{slots: make([]atomic.Pointer[cacheEntry[V]], size)}
}

func (s *cache[V]) bucket(sum *[32]byte) []atomic.Pointer[cacheEntry[V]] {
	set := binary.LittleEndian.Uint64(sum[:8]) % uint64(len(s.slots)/associativity) * associativity
	return s.slots[set : set+associativity]
}

// get returns the cached value, or nil.
func (s *cache[V]) get(sum [32]byte) *V {
	slots := s.bucket(&sum)
	for i := range slots {
		if m := slots[i].Load(); m != nil && m.sum == sum {
			return m.value
		}
	}
	return nil
}

// put stores v in a free slot of the bucket, or replaces an entry chosen by the hash.
func (s *cache[V]) put(sum [32]byte, v *V) {
	slots := s.bucket(&sum)
	m := &cacheEntry[V]{sum: sum, value: v}
	for i := range slots {
		if slots[i].CompareAndSwap(nil, m) {
			return
		}
	}
	slots[sum[31]%associativity].Store(m)
}
