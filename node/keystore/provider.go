package keystore

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/meshgw/meshgw/internal/auth"
	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/routetable/loginspec"
)

// maxCAFile is in bytes. All the CAs of a system take a quarter of it.
const maxCAFile = 1 << 20

// ProviderKeys returns the keys at the URL jwks. If jwks is empty, the provider's discovery document names the URL.
func (s *Store) ProviderKeys(jwks string, p loginspec.Provider) *auth.Keys {
	return s.source(keySource(jwks, p)).keys
}

func keySource(jwks string, p loginspec.Provider) *source {
	if jwks != "" {
		p = loginspec.Provider{CA: p.CA} // routes with different issuers can share the keys
	}
	return &source{location: cmp.Or(jwks, p.DocumentURL()), provider: p, keys: new(auth.Keys)}
}

// identity distinguishes sources that have the same location. Keys that one CA has vouched for must not reach a route
// that trusts another CA.
func (s *source) identity() string {
	if s.isIssuer() {
		return fmt.Sprintf("admin %q", s.issuer)
	}
	if s.provider == (loginspec.Provider{}) {
		return s.location
	}
	return fmt.Sprintf("%s %q", s.location, s.provider)
}

// fetchKeys returns the key set of a source that is a URL.
func (s *Store) fetchKeys(ctx context.Context, from *source) ([]byte, error) {
	fetch := s.fetch
	roots, err := from.roots(s.secrets)
	if err != nil {
		return nil, err
	}
	if roots != nil {
		fetch = newFetcher(s.blocked).trusting(roots).fetch
	}
	data, err := fetch(ctx, from.location)
	if err != nil || from.provider.Issuer == "" {
		return data, err
	}
	var document struct {
		Issuer string `json:"issuer"`
		JWKS   string `json:"jwks_uri"`
	}
	if json.Unmarshal(data, &document) != nil || document.JWKS == "" {
		return nil, errors.New("the response is not a discovery document with a jwks_uri: set jwks")
	}
	if err := from.provider.CheckDocument(document.Issuer, document.JWKS); err != nil {
		return nil, err
	}
	return fetch(ctx, document.JWKS)
}

// roots returns the CAs that verify the provider, or nil for the system's CAs.
func (s *source) roots(secrets files.Secrets) (*x509.CertPool, error) {
	switch {
	case s.issuer.CA != "":
		return pemfile.Pool("the rule's CA", func(string) ([]byte, error) { return []byte(s.issuer.CA), nil })
	case s.provider.CA != "":
		return LoadCA(s.provider.CA, secrets)
	}
	return nil, nil
}

// LoadCA reads the certificates that verify a provider from a file or a secret of the mesh.
func LoadCA(path string, secrets files.Secrets) (*x509.CertPool, error) {
	roots, err := pemfile.Pool(path, func(path string) ([]byte, error) { return secrets.Read(path, maxCAFile) })
	if err != nil {
		return nil, fmt.Errorf("read CA: %w", err)
	}
	return roots, nil
}

// trusting makes f trust only the CAs in roots, unless roots is nil. It returns f.
func (f *fetcher) trusting(roots *x509.CertPool) *fetcher {
	if roots != nil {
		for _, way := range []http.RoundTripper{f.direct, f.proxied} {
			way.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
		}
	}
	return f
}
