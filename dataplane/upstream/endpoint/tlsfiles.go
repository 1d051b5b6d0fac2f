package endpoint

import (
	"crypto/sha256"
	"crypto/tls"
	"slices"
	"sync/atomic"

	"github.com/meshgw/meshgw/internal/files"
	"github.com/meshgw/meshgw/routetable"
)

// tlsFiles records the content of the files from which an endpoint has loaded its TLS settings. Copies and forks of the
// endpoint share it.
type tlsFiles struct {
	digest     filesDigest
	isOutdated atomic.Bool // a reload has found other content
}

// filesDigest identifies the content of the files that TLS settings name. It is zero if they could not be loaded.
type filesDigest [sha256.Size]byte

// RereadTLSFiles reads the files in the TLS settings of a service again. Those of its endpoints that were made from other
// content no longer fit the service. If the files are invalid, the endpoints stay as they are. That is an error only if an
// endpoint has loaded the files before, because a node may lack the files of upstreams that it does not use.
func (n *Node) RereadTLSFiles(service *routetable.CompiledUpstream, endpoints []*Endpoint) error {
	if !slices.ContainsFunc(endpoints, func(e *Endpoint) bool { return e.tlsFiles != nil }) {
		return nil
	}
	_, digest, err := loadTLSConfig(service.TLS, "", service.Protocol, n.Secrets)
	for _, e := range endpoints {
		switch {
		case e.tlsFiles == nil:
		case err == nil:
			e.tlsFiles.isOutdated.Store(e.tlsFiles.digest != digest)
		case e.tlsFiles.digest != filesDigest{}:
			return err
		}
	}
	return nil
}

// loadTLSConfig is TLSConfigWith, and also returns the digest of the files that it has read. Secrets have versions, so
// the digest leaves them out.
func loadTLSConfig(
	spec routetable.UpstreamTLS,
	host string,
	protocol routetable.Protocol,
	secrets files.Secrets,
) (*tls.Config, filesDigest, error) {
	hash := sha256.New()
	cfg, err := newTLSConfig(spec, host, protocol, func(path string) ([]byte, error) {
		content, err := secrets.Read(path, maxPEM)
		if !files.NamesSecret(path) {
			hash.Write(content)
		}
		return content, err
	})
	if err != nil {
		return nil, filesDigest{}, err
	}
	return cfg, filesDigest(hash.Sum(nil)), nil
}
