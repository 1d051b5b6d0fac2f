package keystore

import (
	"context"
	"crypto/sha256"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/loop"
	"github.com/meshgw/meshgw/node/settings"
)

const certificateInterval = 5 * time.Second

// CertificateFiles returns the certificates, keys and CAs that the settings name. It leaves out automatic mesh
// certificates, which the node replaces itself.
func CertificateFiles(cfg *settings.Config) []string {
	paths := []string{cfg.Listen.ClientCA, cfg.AdminTLS.Cert, cfg.AdminTLS.Key, cfg.AdminTLS.ClientCA}
	addPairs := func(pairs []settings.Certificate) {
		for _, pair := range pairs {
			paths = append(paths, pair.Cert, pair.Key)
		}
	}
	addPairs(cfg.Listen.Certificates)
	for _, more := range cfg.Listen.More {
		if more.TLS != nil {
			addPairs(more.TLS.Certificates)
			paths = append(paths, more.TLS.ClientCA)
		}
	}
	if cfg.MeshTLS.Auto {
		return append(paths, cfg.MeshTLS.ExternalCA)
	}
	return append(paths, cfg.MeshTLS.CA, cfg.MeshTLS.Cert, cfg.MeshTLS.Key)
}

// WatchCertificates calls reload whenever the content of a file has changed, until ctx ends. It also calls reload at
// the start, because the files may have changed since the node read them. It repeats a failed reload, because a new
// certificate may become valid later, but logs the same error only once.
func WatchCertificates(ctx context.Context, paths []string, reload func() error, log zerolog.Logger) {
	loaded := ""
	loggedError := ""
	for {
		if current := digest(paths); current != loaded || loggedError != "" {
			switch err := reload(); {
			case err == nil:
				if loaded != "" {
					log.Info().Msg("reloaded the changed certificates")
				}
				loggedError = ""
			case err.Error() != loggedError:
				log.Error().Err(err).Msg("changed certificates not reloaded; the old ones stay in use")
				loggedError = err.Error()
			}
			loaded = current
		}
		if !loop.Pause(ctx, certificateInterval) {
			return
		}
	}
}

// digest returns a hash of the files' contents. An empty path and a file that cannot be read count as empty files.
func digest(paths []string) string {
	hash := sha256.New()
	for _, path := range paths {
		content, _ := os.ReadFile(path)
		hash.Write(content)
	}
	return string(hash.Sum(nil))
}
