package dataplane

import (
	"time"

	"github.com/meshgw/meshgw/dataplane/feature"
	"github.com/meshgw/meshgw/internal/auth"
)

const (
	tokenCacheShare  = 16       // the divisor of the memory budget; a token of Keycloak takes about 1.3 KiB
	maxTokenCache    = 64 << 20 // bytes
	sweepTokensEvery = time.Minute
)

// tokenCache implements auth.TokenCache for the JWTs of all issuers. It counts against the memory budget.
type tokenCache struct{ *feature.Cache[*auth.Token] }

func newTokenCache(p feature.Proxy) tokenCache {
	return tokenCache{feature.NewCacheUpTo[*auth.Token](&feature.Host{Proxy: p}, tokenCacheShare, maxTokenCache)}
}

// Get also returns an expired token until it is swept, so that rejecting it again takes no verification.
func (c tokenCache) Get(key [32]byte) *auth.Token {
	t, _ := c.Cache.Get(key[:], time.Time{})
	return t
}

func (c tokenCache) Put(key [32]byte, t *auth.Token, size int, expires time.Time) {
	c.Cache.Put(key[:], t, size, expires)
}
