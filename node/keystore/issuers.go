package keystore

import (
	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

// Issuer is an identity provider at which callers of the admin API sign in. Its keys are kept apart from the keys of
// routes, so that no change of the route table affects them.
type Issuer struct {
	URL string
	CA  string // certificates in PEM; if it is empty, the system's CAs verify the provider
}

func (i Issuer) source() *source {
	provider := loginspec.Provider{Issuer: i.URL}
	return &source{location: provider.DocumentURL(), provider: provider, issuer: i, keys: new(auth.Keys)}
}

// IssuerKeys returns the keys of an issuer, which its discovery document names. They are loaded at once or soon.
func (s *Store) IssuerKeys(i Issuer) *auth.Keys { return s.source(i.source()).keys }

// IssuerError returns why the last fetch of an issuer's keys has failed, or nil.
func (s *Store) IssuerError(i Issuer) error {
	s.mu.Lock()
	known := s.sources[i.source().name()]
	s.mu.Unlock()
	if known == nil {
		return nil
	}
	return known.lastError()
}

// SetIssuers keeps the keys of these issuers current, and drops the keys of all other issuers.
func (s *Store) SetIssuers(issuers []Issuer) {
	used := map[Issuer]bool{}
	for _, i := range issuers {
		used[i] = true
		s.source(i.source())
	}
	s.drop(func(known *source) bool { return known.isIssuer() && !used[known.issuer] })
}

func (s *source) isIssuer() bool { return s.issuer != Issuer{} }
