package routetable

import (
	"maps"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/match"
)

// Listeners returns the listeners that nodes open besides those of their settings, sorted by name.
func (t *Table) Listeners() []*Listener { return t.listeners }

// Refusal returns the status with which a listener refuses a request for a host; 0 if it serves it. 404 means that the host
// is none of its own, 421 that the client has opened the connection for serverName, which has others. Only listeners of
// the table refuse any.
func (t *Table) Refusal(listener, serverName string, host []byte) (status int) {
	if len(t.listenerHosts) == 0 {
		return 0
	}
	return t.listenerHosts[listener].refusal(serverName, host)
}

// listenerHosts are the hosts of a listener. Each pattern has a number, by what it has behind the asterisk if there is
// one: a host is found by its labels, however many patterns there are.
type listenerHosts struct {
	served   map[string]int // nil = all
	separate map[string]int // see ListenerTLS.SeparateHosts
}

// hostsOf returns the hosts of listeners that don't serve all alike; nil if there is none.
func hostsOf(listeners []*Listener) (all map[string]*listenerHosts) {
	for _, l := range listeners {
		hosts := listenerHosts{served: numbered(l.Hosts)}
		if l.TLS != nil {
			hosts.separate = numbered(l.TLS.SeparateHosts)
		}
		if hosts.served != nil || hosts.separate != nil {
			if all == nil {
				all = map[string]*listenerHosts{}
			}
			all[l.Name] = &hosts
		}
	}
	return all
}

// numbered returns a number above 0 for each pattern; nil if there is none.
func numbered(patterns []string) map[string]int {
	if len(patterns) == 0 {
		return nil
	}
	all := map[string]int{}
	for i, p := range match.Hosts(patterns) {
		all[strings.TrimPrefix(p, "*")] = i + 1
	}
	return all
}

// refusal is Table.Refusal. l may be nil.
func (l *listenerHosts) refusal(serverName string, host []byte) (status int) {
	switch {
	case l == nil:
		return 0
	case l.served != nil && narrowest(l.served, host) == 0:
		return 404
	case l.separate != nil &&
		serverName != "" &&
		narrowest(l.separate, strings.ToLower(serverName)) != narrowest(l.separate, host):
		return 421
	}
	return 0
}

// narrowest returns the value of the narrowest pattern that covers a host; zero if none does.
func narrowest[V any, T string | []byte](patterns map[string]V, host T) V {
	if value, found := patterns[string(host)]; found {
		return value
	}
	for i := 1; i < len(host); i++ {
		if host[i] == '.' {
			if value, found := patterns[string(host[i:])]; found {
				return value
			}
		}
	}
	return patterns[""]
}

// ClientCAs says which CAs verify the client certificates of a listener, by host. It is immutable.
type ClientCAs struct {
	files map[string]string // by host, without its asterisk; empty = all others
	crls  map[string]string // the revocation lists, by the same keys as files; the value is empty if there are none
}

// NoClientCA is the value in host_client_cas for a host that asks for no client certificate, although client_ca or a
// pattern covers the host.
const NoClientCA = "none"

// CAs returns client_ca and host_client_cas together, with their revocation lists.
func (l *ListenerTLS) CAs() ClientCAs {
	files := map[string]string{}
	crls := map[string]string{}
	if l.ClientCA != "" {
		files[""] = l.ClientCA
		crls[""] = l.ClientCRL
	}
	for host, file := range l.HostClientCAs {
		key := strings.TrimPrefix(host, "*")
		if file == NoClientCA {
			file = ""
		}
		files[key] = file
		crls[key] = l.HostClientCRLs[host]
	}
	return ClientCAs{files, crls}
}

// Files returns each file or secret with CAs once.
func (c ClientCAs) Files() []string { return distinctFiles(c.files) }

func distinctFiles(byHost map[string]string) []string {
	files := slices.Compact(slices.Sorted(maps.Values(byHost)))
	return slices.DeleteFunc(files, func(file string) bool { return file == "" })
}

// For returns the file or secret for a connection to serverName; empty = no certificate is requested.
func (c ClientCAs) For(serverName string) string {
	return narrowest(c.files, strings.ToLower(serverName))
}

// RevocationFiles returns each file or secret with revocation lists once.
func (c ClientCAs) RevocationFiles() []string { return distinctFiles(c.crls) }

// RevocationFileFor returns the file or secret with the revocation lists for a connection to serverName, or "" if there is none.
func (c ClientCAs) RevocationFileFor(serverName string) string {
	return narrowest(c.crls, strings.ToLower(serverName))
}

// TrustsCertificate reports whether a client certificate holds for a host, if a listener has verified it for serverName:
// both must have the same CAs and revocation lists.
func (t *Table) TrustsCertificate(listener, serverName string, host []byte) bool {
	c := t.clientCerts[listener]
	if !c.byHost {
		return true
	}
	return c.cas.For(serverName) == narrowest(c.cas.files, host) &&
		c.cas.RevocationFileFor(serverName) == narrowest(c.cas.crls, host)
}

// RequiresCertificate reports whether a listener has client_cert_required.
func (t *Table) RequiresCertificate(listener string) bool { return t.clientCerts[listener].required }

// certificateRule says how a listener treats client certificates.
type certificateRule struct {
	cas      ClientCAs
	byHost   bool // hosts have different CAs
	required bool
	program  string // the program that owns the listener, if any
}

// certificateRules returns the rules of the listeners with TLS, by name.
func certificateRules(o *Objects) map[string]certificateRule {
	all := map[string]certificateRule{}
	for _, l := range o.Listeners {
		if l.TLS != nil {
			all[l.Name] = certificateRule{
				cas:      l.TLS.CAs(),
				byHost:   len(l.TLS.HostClientCAs) > 0,
				required: l.TLS.ClientCertRequired,
				program:  o.programOf(l),
			}
		}
	}
	return all
}
