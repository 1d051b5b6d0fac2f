package certificates

import (
	"crypto/tls"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/meshgw/meshgw/node/certificates/issuance"
)

// serving has the certificates for TLS handshakes. A new certificate applies to new
// connections; open ones keep theirs.
type serving struct {
	byName sync.Map // *tls.Certificate by name
	// first is the certificate of the first address or name. Clients that send no name get it.
	first atomic.Pointer[tls.Certificate]
	// name is the name that first belongs to. Only publish uses it.
	name string

	// onDemand has a func() *tls.Certificate for each name on demand. These certificates are parsed at their first
	// handshake, because there may be tens of thousands. They belong to customers, so none of them becomes first.
	onDemand sync.Map
}

// publish serves the certificate of a name instead of the one before; ok = false removes it. A
// damaged one is an error, and the one before stays. One goroutine at a time may call it.
func (s *serving) publish(name string, c issuance.Certificate, ok bool) error {
	if !ok {
		s.onDemand.Delete(name)
		s.remove(name)
		return nil
	}
	pair, err := tls.X509KeyPair([]byte(c.Chain), []byte(c.Key))
	if err != nil {
		return err
	}
	s.byName.Store(name, &pair)
	s.onDemand.Delete(name)
	if s.name == "" || name == s.name || isBefore(name, s.name) {
		s.name = name
		s.first.Store(&pair)
	}
	return nil
}

// publishLazily is like publish, for a name on demand. parse is called at most once, and returns nil after an error.
func (s *serving) publishLazily(name string, parse func() *tls.Certificate) {
	s.onDemand.Store(name, sync.OnceValue(parse))
	s.remove(name)
}

func (s *serving) remove(name string) {
	s.byName.Delete(name)
	if name == s.name {
		s.findFirst()
	}
}

func (s *serving) findFirst() {
	s.name = ""
	s.first.Store(nil)
	for key, c := range s.byName.Range {
		if name := key.(string); s.name == "" || isBefore(name, s.name) {
			s.name = name
			s.first.Store(c.(*tls.Certificate))
		}
	}
}

// isBefore orders names for clients that send none. Most of them connect to an address, which may be
// that of a load balancer.
func isBefore(a, b string) bool {
	if isAddress(a) != isAddress(b) {
		return isAddress(a)
	}
	return a < b
}

// get returns the certificate for exactly this name; nil if there is none.
func (s *serving) get(name string) *tls.Certificate {
	if c, ok := s.byName.Load(name); ok {
		return c.(*tls.Certificate)
	}
	if parse, ok := s.onDemand.Load(name); ok {
		return parse.(func() *tls.Certificate)()
	}
	return nil
}

// has reports whether there is a certificate for exactly this name, without parsing it.
func (s *serving) has(name string) bool {
	_, isParsed := s.byName.Load(name)
	return isParsed || s.isOnDemand(name)
}

// isOnDemand reports whether the certificate for exactly this name was ordered on demand.
func (s *serving) isOnDemand(name string) bool {
	_, ok := s.onDemand.Load(name)
	return ok
}

// find returns the certificate for a server name, or for the wildcard above it; nil if there
// is none. A client that sends no name gets the first certificate.
func (s *serving) find(serverName string, now time.Time) *tls.Certificate {
	if serverName == "" {
		return s.first.Load()
	}
	name := strings.ToLower(strings.TrimSuffix(serverName, "."))
	_, parent, _ := strings.Cut(name, ".")
	own := s.get(name)
	wildcard := s.get("*." + parent)
	if own == nil || (wildcard != nil && now.After(own.Leaf.NotAfter)) { // the wildcard has replaced it
		return wildcard
	}
	return own
}
