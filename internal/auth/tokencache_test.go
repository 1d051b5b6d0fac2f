package auth_test

import (
	"sync"
	"time"

	"github.com/meshgw/meshgw/internal/auth"
)

// verified is the cache that all tests share, as all routes of a node do.
var verified = &sharedCache{tokens: map[[32]byte]*auth.Token{}}

type sharedCache struct {
	mu     sync.RWMutex
	tokens map[[32]byte]*auth.Token
}

func (c *sharedCache) Get(key [32]byte) *auth.Token {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.tokens[key]
}

func (c *sharedCache) Put(key [32]byte, t *auth.Token, _ int, _ time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tokens[key] = t
}
