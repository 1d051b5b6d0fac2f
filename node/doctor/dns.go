package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/meshgw/meshgw/api"
)

// DNS has the settings with which a node takes part in the mesh's DNS zone.
type DNS struct {
	Zone        string        `json:"zone,omitempty"`
	NameServers []string      `json:"name_servers,omitempty"`
	TTL         time.Duration `json:"ttl"`
	Listens     bool          `json:"listens,omitempty"` // the node is a name server
	Public      bool          `json:"public,omitempty"`  // the node has public addresses
	Drain       time.Duration `json:"drain"`             // how long the node accepts requests after it was asked to stop

	Addresses []netip.Addr `json:"addresses,omitempty"` // the node's public addresses
	Listeners []netip.Addr `json:"listeners,omitempty"` // the addresses on which it listens for clients
}

// drainMargin is what the doctor suggests on top of the TTL, for gossip and for resolvers that round the TTL up.
const drainMargin = 5 * time.Second

// dnsFindings reports the problems of the mesh's DNS zone.
func (r Survey) dnsFindings() []api.Finding {
	zones := r.dnsSetting(func(d *DNS) string { return d.Zone })
	nameServers := r.dnsSetting(func(d *DNS) string {
		return strings.Join(slices.Sorted(slices.Values(d.NameServers)), ",")
	})
	ttls := r.dnsSetting(func(d *DNS) string {
		if !d.Listens {
			return "" // only name servers use the TTL
		}
		return d.TTL.String()
	})
	return slices.Concat(
		disagreement("the DNS zone", zones),
		disagreement("the name servers of the DNS zone", nameServers),
		disagreement("the TTL of the DNS zone", ttls),
		r.missingNameServers(zones.keys),
		r.shortDrains(),
		r.closedAddresses(),
	)
}

// dnsNotes points out settings that have no effect on their own.
func (r Survey) dnsNotes() []api.Finding {
	public := r.dnsNodes(func(d *DNS) bool { return d.Public })
	withZone := r.dnsNodes(func(d *DNS) bool { return d.Zone != "" })
	switch {
	case len(public) == 0 && len(withZone) > 0:
		return []api.Finding{{
			Code:  "dns_without_addresses",
			What:  "the DNS zone has no addresses, because no live node has --public-addresses",
			Nodes: withZone,
			Next:  helpAgent,
		}}
	case len(public) > 0 && len(withZone) == 0:
		return []api.Finding{{
			Code:  "dns_without_zone",
			What:  "the public addresses are not published, because no live node has --dns and --dns-zone",
			Nodes: public,
			Next:  helpAgent,
		}}
	}
	return nil
}

// dnsNodes returns the nodes whose DNS settings meet a condition.
func (r Survey) dnsNodes(holds func(*DNS) bool) []string {
	return r.nodesWhere(func(a NodeReport) bool { return a.DNS != nil && holds(a.DNS) })
}

// dnsSetting groups the nodes by the value of a setting. It leaves out the nodes whose value is empty.
func (r Survey) dnsSetting(value func(*DNS) string) groups[string] {
	return grouped(r, func(a NodeReport) []string {
		if a.DNS == nil || value(a.DNS) == "" {
			return nil
		}
		return []string{value(a.DNS)}
	})
}

// disagreement returns a finding if the nodes have different values for a setting.
func disagreement(subject string, values groups[string]) []api.Finding {
	if len(values.keys) < 2 {
		return nil
	}
	var parts, all []string
	for _, value := range values.keys {
		nodes := values.nodes[value]
		parts = append(parts, fmt.Sprintf("%s %s %s", joinSome(nodes), verb(len(nodes), "has", "have"), value))
		all = append(all, nodes...)
	}
	return []api.Finding{{
		Code:  "dns_settings_differ",
		What:  "nodes disagree about " + subject + ": " + strings.Join(parts, "; "),
		Nodes: all,
		Next:  helpAgent,
	}}
}

// missingNameServers reports the zones that would not survive the loss of a node.
func (r Survey) missingNameServers(zones []string) (all []api.Finding) {
	for _, zone := range zones {
		servers := r.dnsNodes(func(d *DNS) bool { return d.Listens && d.Zone == zone })
		listed := r.dnsNodes(func(d *DNS) bool { return d.Zone == zone && len(d.NameServers) > 1 })
		var what string
		switch {
		case len(servers) == 0:
			what = fmt.Sprintf(
				"the DNS zone %s has no live name server, so clients cannot resolve it: run at least two nodes with --dns",
				zone,
			)
		case len(servers) == 1:
			what = fmt.Sprintf("the DNS zone %s has only one live name server, %s: run at least two nodes with --dns",
				zone, servers[0])
		case len(listed) == 0:
			what = fmt.Sprintf(
				"the DNS zone %s lists only one name server, so resolvers may not find the others: add them to --dns-name-servers",
				zone,
			)
		default:
			continue
		}
		all = append(all, api.Finding{Code: "dns_name_servers", What: what, Nodes: servers, Next: showStatus})
	}
	return all
}

// shortDrains reports the nodes that stop accepting requests while resolvers may still hand out their addresses.
func (r Survey) shortDrains() []api.Finding {
	var ttl time.Duration
	for _, a := range r.Answers {
		if a.DNS != nil && a.DNS.Listens {
			ttl = max(ttl, a.DNS.TTL)
		}
	}
	nodes := r.dnsNodes(func(d *DNS) bool { return d.Public && d.Drain <= ttl })
	if ttl == 0 || len(nodes) == 0 {
		return nil
	}
	what := fmt.Sprintf(
		"--drain is too short on %s: resolvers cache DNS answers for %v, so clients would still arrive after a node has stopped; set --drain to at least %v",
		joinSome(nodes),
		ttl,
		ttl+drainMargin,
	)
	return []api.Finding{{Code: "dns_drain_too_short", What: what, Nodes: nodes, Next: helpAgent}}
}

// closedAddresses reports public addresses at which no listener can accept clients.
func (r Survey) closedAddresses() (all []api.Finding) {
	for _, a := range r.Answers {
		if a.DNS == nil {
			continue
		}
		for _, public := range a.DNS.Addresses {
			accepts := func(listener netip.Addr) bool { return mayAccept(listener, public) }
			if slices.ContainsFunc(a.DNS.Listeners, accepts) {
				continue
			}
			family := "IPv6"
			if public.Is4() {
				family = "IPv4"
			}
			what := fmt.Sprintf(
				"%s publishes the %s address %s, but no listener is open on it: listen on all addresses, as with --http :80, or remove it from --public-addresses",
				a.Node,
				family,
				public,
			)
			all = append(
				all,
				api.Finding{
					Code:  "dns_address_closed",
					What:  what,
					Nodes: []string{a.Node},
					Next:  OnNode(a.Node, showListeners),
				},
			)
		}
	}
	return all
}

// mayAccept reports whether the clients of a public address can reach a listener. NAT may translate any IPv4 address,
// and a private IPv6 address. A listener on :: accepts both families.
func mayAccept(listener, public netip.Addr) bool {
	switch {
	case listener == netip.IPv6Unspecified(), listener == public:
		return true
	case listener.Is4() != public.Is4():
		return false
	}
	return listener.Is4() || listener.IsPrivate() || listener.IsLoopback()
}
