package settings

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/internal/text/values"
)

// DNS describes the zone in which the mesh publishes the addresses of its serving nodes. Names are in lower case and
// have no final dot.
type DNS struct {
	Zone            string        // empty if the node knows no zone
	NameServers     []string      // the host names in the zone's NS records
	TTL             time.Duration // whole seconds
	RateLimit       int           // the UDP responses per second for one network; zero means no limit
	PublicAddresses []netip.Addr  // where clients reach this node; without any, the node is in no answer
}

const (
	// maxPublicAddresses keeps an answer with four nodes within one datagram.
	maxPublicAddresses = 4

	// maxNameServers is the most that registries accept.
	maxNameServers = 13

	// maxDomainName leaves room for the labels of a region and a challenge within the 253 characters of a name.
	maxDomainName = 170
	maxLabel      = 63
)

func (d *draft) dnsSettings() []Setting {
	return []Setting{
		{
			Flag:   "dns",
			Key:    "listen.dns",
			Value:  "ADDR",
			Absent: "closed",
			Help:   "listen address for DNS queries, over UDP and TCP; it makes this node a name server of --dns-zone",
			set:    address(&d.Listen.DNS),
		},
		{
			Flag:   "dns-zone",
			Key:    "dns.zone",
			Value:  "NAME",
			Absent: "none",
			Help:   "DNS zone that is delegated to the mesh, and that resolves to the serving nodes",
			set:    d.dnsZone,
		},
		{
			Flag:   "dns-name-servers",
			Key:    "dns.name_servers",
			Value:  "NAMES",
			Absent: "none",
			Many:   true,
			Help:   "host names of the zone's name servers, as in the NS records at your DNS provider",
			set:    d.nameServers,
		},
		{
			Flag:    "dns-ttl",
			Key:     "dns.ttl",
			Value:   "D",
			Default: "30s",
			Help:    "how long resolvers may cache an answer; --drain must be longer",
			set:     dnsTTL(&d.DNS.TTL),
		},
		{
			Flag:    "dns-rate-limit",
			Key:     "dns.rate_limit",
			Value:   "N",
			Default: "1000",
			Help:    "maximum number of UDP answers per second to one network (/24 for IPv4, /56 for IPv6); 0 turns the limit off",
			set:     number(&d.DNS.RateLimit, 0, 1<<24),
		},
		{
			Flag:   "public-addresses",
			Key:    "node.public_addresses",
			Value:  "IPS",
			Absent: "the node is in no DNS answer",
			Many:   true,
			Help:   "IP addresses at which clients reach this node, for the answers of --dns-zone",
			set:    d.publicAddresses,
		},
	}
}

func (d *draft) dnsZone(values []string) (err error) {
	d.DNS.Zone, err = domainName(values[0], "gw.example.com")
	return err
}

func (d *draft) nameServers(values []string) error {
	var names []string
	for _, value := range values {
		name, err := domainName(value, "ns1.example.com")
		if err != nil {
			return err
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > maxNameServers {
		return fmt.Errorf("%d names: want at most %d", len(names), maxNameServers)
	}
	d.DNS.NameServers = names
	return nil
}

// domainName checks a name, and returns it in lower case and without a final dot.
func domainName(value, example string) (string, error) {
	name := strings.ToLower(strings.TrimSuffix(value, "."))
	if _, err := netip.ParseAddr(name); err == nil {
		return "", fmt.Errorf("%q: want a name such as %s, not an IP address", value, example)
	}
	if len(name) > maxDomainName {
		return "", fmt.Errorf("%q: want at most %d characters", value, maxDomainName)
	}
	for label := range strings.SplitSeq(name, ".") {
		if checkName(label, 1, maxLabel) != nil || strings.Trim(label, "-") != label {
			return "", fmt.Errorf(
				"%q: want a name such as %s, with international names in their xn-- form",
				value,
				example,
			)
		}
	}
	return name, nil
}

func dnsTTL(field *time.Duration) func([]string) error {
	return parsed(field, "whole seconds from 1s to 1h, such as 30s", func(value string) (time.Duration, bool) {
		ttl, err := values.ParseDuration(value)
		isInRange := ttl >= time.Second && ttl <= time.Hour
		return ttl, err == nil && isInRange && ttl%time.Second == 0
	})
}

func (d *draft) publicAddresses(values []string) error {
	var all []netip.Addr
	for _, value := range values {
		a, err := netip.ParseAddr(strings.Trim(value, "[]"))
		a = a.Unmap()
		isReachable := a.IsGlobalUnicast() || a.IsLoopback()
		if err != nil || a.Zone() != "" || !isReachable {
			return fmt.Errorf(
				"%q: want an IP address that clients can connect to, without a port, such as 203.0.113.10",
				value,
			)
		}
		if !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	if len(all) > maxPublicAddresses {
		return fmt.Errorf("%d addresses: want at most %d", len(all), maxPublicAddresses)
	}
	d.DNS.PublicAddresses = all
	return nil
}

// checkDNSZone rejects settings with which the zone could not be resolved.
func (d *draft) checkDNSZone() {
	zone := d.DNS.Zone
	switch {
	case d.Listen.DNS != "" && (zone == "" || len(d.DNS.NameServers) == 0):
		d.refuse(d.place("dns"), "a name server needs both --dns-zone and --dns-name-servers")
	case zone == "" && len(d.DNS.NameServers) > 0:
		d.refuse(d.place("dns-name-servers"), "the name servers need a zone: set --dns-zone")
	case zone == "" && d.ACME.DNS == "mesh":
		d.refuse(d.place("acme-dns"), "the mesh answers challenges in its own zone: set --dns-zone")
	}
	for _, server := range d.DNS.NameServers {
		if server == zone || strings.HasSuffix(server, "."+zone) {
			d.refuse(
				d.place("dns-name-servers"),
				"%s is inside the zone %s, which has no records for name servers: use a name outside the zone",
				server,
				zone,
			)
		}
	}
}

// dnsWarnings warns if this node would stop while its addresses are still cached.
func (c Config) dnsWarnings() []string {
	if c.DNS.Zone == "" || len(c.DNS.PublicAddresses) == 0 || c.Drain.AcceptFor > c.DNS.TTL {
		return nil
	}
	const format = "resolvers cache this node's address for %v, but it stops accepting requests after %v: set --drain above --dns-ttl"
	return []string{fmt.Sprintf(format, c.DNS.TTL, c.Drain.AcceptFor)}
}
