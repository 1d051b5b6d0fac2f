package routetable

import (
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
