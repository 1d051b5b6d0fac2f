package config

import (
	"strings"
	"time"
)

const maxDNSWait = 5 * time.Minute // an order with two challenges ends within 9 minutes

// macKey sets the key of an account binding. Authorities show it in either alphabet of base64,
// with padding or without; RFC 8555 wants base64url without.
func (d *draft) macKey(values []string) error {
	d.ACME.MACKey = Secret(strings.TrimRight(strings.NewReplacer("+", "-", "/", "_").Replace(values[0]), "="))
	return nil
}

// checkACME rejects settings with which certificates could not be ordered, or their keys not be
// kept secret.
func (d *draft) checkACME() {
	if (d.ACME.KeyID == "") != (d.ACME.MACKey == "") {
		d.refuse(d.place("acme-key-id"), "an account binding needs both --acme-key-id and --acme-key")
	}
	if d.ACME.DNSKeyFile != "" && !strings.HasPrefix(d.ACME.DNS, "rfc2136:") {
		d.refuse(d.place("acme-dns-key"), "the key is for updates of a name server: set --acme-dns rfc2136:ADDR")
	}
	if d.ACME.DNSWait > maxDNSWait {
		d.refuse(d.place("acme-dns-wait"), "a certificate request cannot wait longer than %v", maxDNSWait)
	}
	if len(d.Listen.Automatic) > 0 && d.Gossip.KeyringFile != "" && d.Gossip.RPCAuth == "" {
		d.refuse(d.place("tls"), "nodes share the keys of certificates by gossip, and every local user could read the gossip keys over Serf's RPC: set --rpc-auth")
	}
}
