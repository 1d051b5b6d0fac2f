package settings

import (
	"cmp"
	"slices"
	"strings"
)

// secretFile is a file with something that other users must not read.
type secretFile struct {
	what string // such as "keyring", or "acme.key in"
	path string // empty for none
}

// exposedFiles returns a warning for each file with secrets that other users can read.
func (c *Config) exposedFiles() (warnings []string) {
	warned := map[string]bool{"": true}
	for _, f := range c.secretFiles() {
		if warned[f.path] {
			continue // a certificate and its key may be one file, which several listeners use
		}
		warned[f.path] = true
		if advice := Exposed(f.path); advice != "" {
			warnings = append(warnings, f.what+" "+f.path+" can be read by other users: "+advice)
		}
	}
	return warnings
}

// secretFiles returns the files that the settings name, and the settings file if it has a secret
// itself.
func (c *Config) secretFiles() []secretFile {
	all := []secretFile{
		c.secretFile,
		{"keyring", cmp.Or(c.Gossip.InitialKeyringFile, c.Gossip.KeyringFile)}, // the node protects its own copy
		{"tokens file", c.AdminTokensFile},
		{c.ACME.dnsKeyName(), c.ACME.DNSKeyFile},
		{"key", c.MeshTLS.Key},
		{"key", c.AdminTLS.Key},
	}
	for _, pair := range c.Listen.allCertificates() {
		all = append(all, secretFile{"key", pair.Key})
	}
	return all
}

// allCertificates returns the certificates of all listeners for clients.
func (l *Listen) allCertificates() []Certificate {
	all := slices.Clip(l.Certificates)
	for _, more := range l.More {
		if more.TLS != nil {
			all = append(all, more.TLS.Certificates...)
		}
	}
	return all
}

// findSecrets records which secrets the settings file at path has. It has to be called before other
// sources of settings are read.
func (d *draft) findSecrets(path string) {
	var found []string
	for _, s := range []struct {
		key   string
		value Secret
	}{{"gossip.rpc_auth", d.Gossip.RPCAuth}, {"acme.key", d.ACME.MACKey}} {
		if s.value != "" {
			found = append(found, s.key)
		}
	}
	if len(found) > 0 {
		d.secretFile = secretFile{strings.Join(found, " and ") + " in", path}
	}
}
