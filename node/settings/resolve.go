package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/meshgw/meshgw/gossip/keyring"

	"github.com/meshgw/meshgw/internal/files"
)

// resolve sets the defaults that depend on other settings. It rejects settings that would open
// a port to the network without encryption or authentication, unless the user asked for that.
func (d *draft) resolve() {
	if d.RoutesFile != "" && len(d.Upstream) > 0 {
		d.refuse(
			d.place("upstream"),
			"use either --upstream or --routes: the route file %s names the upstreams",
			d.RoutesFile,
		)
	}
	d.resolveGossip()
	d.resolveHTTPS()
	d.resolveMesh()
	d.resolveAdmin()
	d.checkFilesRoots()
	d.checkDNSZone()
}

// checkFilesRoots refuses a directory through which a route could publish the node's own secrets.
func (d *draft) checkFilesRoots() {
	private := []string{d.DataDir, d.Gossip.KeyringFile, d.AdminTokensFile, d.AdminTLS.Key, d.MeshTLS.Key}
	private = append(private, d.Gossip.InitialKeyringFile)
	for _, c := range d.Listen.Certificates {
		private = append(private, c.Key)
	}
	for _, path := range private {
		if path != "" && files.Dirs(d.FilesRoots).Expose(path) {
			d.refuse(
				d.place("files-root"),
				"a route could publish %s: choose a directory that only has public files",
				path,
			)
		}
	}
}

func (d *draft) resolveAdmin() {
	t := d.AdminTLS
	switch {
	case (t.Cert == "") != (t.Key == ""):
		d.refuse(d.place("admin-tls-cert"), "the admin listener needs both --admin-tls-cert and --admin-tls-key")
	case t.ClientCA != "" && t.Cert == "":
		d.refuse(d.place("admin-client-ca"), "client certificates need TLS: set --admin-tls-cert and --admin-tls-key")
	}
	if !Loopback(d.Listen.Admin) && !d.guardsAdmin() && !d.Insecure {
		d.refuse(
			d.place("admin"),
			"%s is reachable from other machines, and anyone there could change routes: set --admin-require-token or --admin-tokens, or --insecure to allow it",
			d.Listen.Admin,
		)
	}
}

// guardsAdmin reports whether the admin API requires a token.
func (c *Config) guardsAdmin() bool { return c.AdminTokensFile != "" || c.AdminNeedsToken }

func (d *draft) resolveGossip() {
	sealed := d.Gossip.KeyringFile != ""
	d.checkKeyrings()
	if d.Gossip.Bind == "" {
		d.Gossip.Bind = "127.0.0.1:7946"
		if sealed {
			d.Gossip.Bind = ":7946" // IPv4 and IPv6
		}
	}
	if !sealed && !d.Insecure && !Loopback(d.Gossip.Bind) {
		d.refuse(
			d.place("bind"),
			"%s is reachable from other machines, and gossip between machines needs a keyring: set --keyring, or --insecure for unencrypted gossip",
			d.Gossip.Bind,
		)
	}
	if !Loopback(d.Gossip.RPC) && d.Gossip.RPCAuth == "" && !d.Insecure {
		d.refuse(
			d.place("rpc"),
			"%s is reachable from other machines, and anyone there could control the mesh: set --rpc-auth, or --insecure to allow it",
			d.Gossip.RPC,
		)
	}
}

// checkKeyrings checks the file from which the node will take its gossip keys.
func (d *draft) checkKeyrings() {
	switch g := &d.Gossip; {
	case g.KeyringFile == "" && g.InitialKeyringFile != "":
		d.refuse(d.place("initial-keyring"), "the node needs a file of its own to copy the keys to: set --keyring")
	case g.NeedsInitialKeyring():
		if err := checkKeyring(g.InitialKeyringFile); err != nil {
			d.refuse(d.place("initial-keyring"), "%w", err)
		}
	case g.KeyringFile != "":
		if err := checkKeyring(g.KeyringFile); err != nil {
			d.refuse(d.place("keyring"), "%w", keyring.FileError{Err: err})
		}
	}
}

// NeedsInitialKeyring reports whether there is an initial keyring, and the node's own keyring is missing or empty.
func (g *Gossip) NeedsInitialKeyring() bool {
	if g.InitialKeyringFile == "" {
		return false
	}
	info, err := os.Stat(g.KeyringFile)
	return errors.Is(err, os.ErrNotExist) || (err == nil && info.Size() == 0)
}

func (d *draft) resolveHTTPS() {
	if d.pair != (Certificate{}) {
		d.Listen.Certificates = []Certificate{d.pair}
	}
	for _, c := range d.Listen.Certificates {
		if c.Cert == "" {
			d.refuse(d.place("tls-key"), "key %s has no certificate: set --tls-cert", c.Key)
		} else if c.Key == "" {
			d.refuse(d.place("tls-cert"), "certificate %s has no key: set --tls-key", c.Cert)
		}
	}
	if d.Listen.ClientCA != "" && !d.Listen.Secure() {
		d.refuse(
			d.place("tls-client-ca"),
			"client certificates need HTTPS: set --tls-cert and --tls-key, or --tls auto",
		)
	}
	if d.Listen.RedirectToHTTPS && !d.Listen.Secure() {
		d.refuse(d.place("https-redirect"), "the redirect needs HTTPS: set --tls-cert and --tls-key, or --tls auto")
	}
	if d.Listen.HTTP3 && !d.Listen.Secure() {
		d.refuse(d.place("http3"), "HTTP/3 needs HTTPS: set --tls-cert and --tls-key, or --tls auto")
	}
	if d.Listen.RedirectPort != 0 && !d.Listen.Secure() {
		d.refuse(
			d.place("https-redirect-port"),
			"the redirect needs HTTPS: set --tls-cert and --tls-key, or --tls auto",
		)
	}
	switch given := d.Listen.HTTPS != ""; {
	case given && !d.Listen.Secure():
		d.refuse(d.place("https"), "HTTPS needs a certificate: set --tls-cert and --tls-key, or --tls auto")
	case !given && d.Listen.Secure():
		d.Listen.HTTPS = ":8443"
	}
	d.checkACME()
}

// defaultCertificateLifetime lets a node be down for two months, because it renews its certificate every month.
const defaultCertificateLifetime = 90 * 24 * time.Hour

// resolveAutomaticMesh names the files of a node that renews its own certificate.
func (d *draft) resolveAutomaticMesh() {
	t := &d.MeshTLS
	switch {
	case !t.Auto && t.Lifetime != 0:
		d.refuse(
			d.place("mesh-cert-lifetime"),
			"the lifetime applies only to automatic certificates: set up the node with meshgw init or meshgw join",
		)
		t.Lifetime = 0
	case !t.Auto:
	case t.Cert != "" || t.Key != "":
		d.refuse(d.place("mesh-auto"), "use either an automatic certificate, or --mesh-cert and --mesh-key")
	case d.Gossip.KeyringFile == "":
		d.refuse(
			d.place("mesh-auto"),
			"automatic certificates need --keyring, because the gossip key encrypts the CA key",
		)
	}
	if t.Auto {
		t.ExternalCA = t.CA
		t.Lifetime = cmp.Or(t.Lifetime, defaultCertificateLifetime)
		t.CA = filepath.Join(d.DataDir, "mesh-ca.pem")
		t.Cert = filepath.Join(d.DataDir, "mesh-cert.pem")
		t.Key = filepath.Join(d.DataDir, "mesh-key.pem")
	}
}

func (d *draft) resolveMesh() {
	d.resolveAutomaticMesh()
	secure := d.MeshTLS != (MeshTLS{})
	t := d.MeshTLS
	lacksFile := t.CA == "" || t.Cert == "" || t.Key == ""
	given := d.Listen.Mesh != ""
	switch {
	case secure && lacksFile:
		d.refuse(d.place("mesh-cert"), "an encrypted mesh link needs --mesh-ca, --mesh-cert and --mesh-key")
	case secure && !given:
		d.Listen.Mesh = ":7443"
	case !given && d.Insecure:
		d.Listen.Mesh = "127.0.0.1:7443"
	case !secure && given && !d.Insecure:
		d.refuse(
			d.place("mesh"),
			"the mesh link would not be encrypted: set --mesh-ca, --mesh-cert and --mesh-key, or --insecure to allow it",
		)
	case !secure && given && !Loopback(d.Listen.Mesh):
		d.refuse(
			d.place("mesh"),
			"%s is reachable from other machines, and an unencrypted mesh link trusts every sender: set --mesh-ca, --mesh-cert and --mesh-key",
			d.Listen.Mesh,
		)
	}
}

// place returns where the value of a flag came from, for error messages.
func (d *draft) place(flag string) string { return cmp.Or(d.origin[flag], "--"+flag) }

// Warnings returns valid settings that may be a mistake.
func (c Config) Warnings() []string {
	all := slices.Clone(c.mistyped)
	switch {
	case c.Gossip.KeyringFile != "":
	case c.Insecure:
		all = append(all, "gossip on "+c.Gossip.Bind+" is not encrypted: set --keyring")
	default:
		const advice = "set --keyring to accept nodes of other accounts and machines"
		all = append(all, "gossip on "+c.Gossip.Bind+" accepts only this account's nodes: "+advice)
	}
	all = append(all, c.exposedFiles()...)
	all = append(all, c.dnsWarnings()...)
	hasPlainTokens := c.guardsAdmin() && c.AdminTLS.Cert == ""
	if hasPlainTokens && !Loopback(c.Listen.Admin) && !c.AdminNoTLSWarning {
		const advice = "set --admin-tls-cert and --admin-tls-key"
		all = append(all, "tokens of the admin API are sent unencrypted to "+c.Listen.Admin+": "+advice)
	}
	if c.Insecure {
		all = append(all, "--insecure is set: anyone on the network can read and forge unencrypted traffic")
	}
	return all
}

// checkKeyring checks that the keyring file is usable.
func checkKeyring(path string) error {
	data, err := files.ReadSmall(path)
	if err != nil {
		return fmt.Errorf("read keyring: %w", err)
	}
	if _, err := keyring.Parse(data); err != nil {
		return fmt.Errorf("keyring %s: %w", path, err)
	}
	return nil
}

// Loopback reports whether addr, as host:port, can be reached from this machine only. Host
// names other than localhost may resolve to anything, so they do not count.
func Loopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && ip.Unmap().IsLoopback())
}
