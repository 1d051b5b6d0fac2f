package auth

import (
	"crypto/sha256"
	"encoding/binary"
	"sync/atomic"
	"time"
)

// TokenCache holds verified tokens. It may drop a token at any time, and must be safe for concurrent use.
type TokenCache interface {
	// Get returns the token that was stored for key, or nil.
	Get(key [32]byte) *Token
	// Put stores a token that refers to about size bytes, and that no route accepts after expires.
	Put(key [32]byte, t *Token, size int, expires time.Time)
}

var generations atomic.Uint64

func newGeneration(set *KeySet) *generation {
	return &generation{set: set, id: generations.Add(1)}
}

// cacheKey returns a key under which only g finds the token. The cache holds only this hash, not the token.
func (g *generation) cacheKey(token []byte) [32]byte {
	key := sha256.Sum256(token)
	binary.LittleEndian.PutUint64(key[:], binary.LittleEndian.Uint64(key[:])^g.id)
	return key
}

// size estimates the bytes that t refers to, including a few decoded claims.
func (t *Token) size() int { return len(t.claims) + len(t.claims)/4 + len(t.otherType) }
