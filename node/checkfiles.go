package node

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/internal/pemfile"
	"github.com/meshgw/meshgw/node/certificates"
	"github.com/meshgw/meshgw/node/enroll"
	"github.com/meshgw/meshgw/node/keystore"
	"github.com/meshgw/meshgw/node/listeners"
	"github.com/meshgw/meshgw/node/migrate"
	"github.com/meshgw/meshgw/node/settings"
)

// CheckFiles returns every mistake in the certificates, keys, tokens and data directory that cfg names, with which a
// node would not start. It changes nothing and opens no port.
func CheckFiles(cfg settings.Config) error {
	var errs []error
	add := func(what string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", what, err))
		}
	}
	load := func(name string, files []settings.Certificate, clientCA string) {
		var err error
		if len(files) > 0 {
			err = listeners.CheckCertificates(files, clientCA)
		} else if clientCA != "" { // beside certificates by ACME
			_, err = pemfile.Certificates(clientCA, os.ReadFile)
		}
		add("listener "+name, err)
	}
	load("https", cfg.Listen.Certificates, cfg.Listen.ClientCA)
	for _, more := range cfg.Listen.More {
		if more.TLS != nil {
			load(more.Name, more.TLS.Certificates, more.TLS.ClientCA)
		}
	}
	if cfg.AdminTLS.Cert != "" {
		load("admin", []settings.Certificate{cfg.AdminTLS.Certificate}, cfg.AdminTLS.ClientCA)
	}
	_, err := readAdminTokens(&cfg)
	add("tokens of the admin API", err)
	add("mesh certificates", checkMeshTLS(&cfg))
	if len(cfg.Listen.Automatic) > 0 {
		_, err = certificates.New(&cfg, "", time.Now, nil, zerolog.Nop())
		add("certificates by ACME", err)
	}
	if info, err := os.Stat(cfg.DataDir); err == nil && !info.IsDir() {
		add("data directory", fmt.Errorf("%s is not a directory", cfg.DataDir))
	} else if err := migrate.Check(cfg.DataDir); !errors.Is(err, os.ErrPermission) { // the node may run as another user
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func checkMeshTLS(cfg *settings.Config) error {
	if cfg.MeshTLS.Auto {
		if repaired, err := enroll.Repair(cfg, time.Now()); err != nil || len(repaired) > 0 {
			return err // the node replaces such a certificate when it starts
		}
	}
	_, err := keystore.LoadMeshTLS(cfg.Node.Name, cfg.MeshTLS, time.Now)
	return err
}
