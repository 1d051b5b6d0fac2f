package maintenance

import (
	"bytes"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

const allHosts = "*"

// index has the hosts in maintenance mode. It is immutable.
type index struct {
	hosts   []string          // sorted; nil if there are no hosts
	entries map[string]*entry // by keyOf their host
	digest  []byte            // the digest of the state that the index was made from
}

// keyOf returns the key of a host in index.entries. The key of a wildcard is the suffix that it matches, so that
// a lookup does not allocate. No host name begins with a dot.
func keyOf(host string) string { return strings.TrimPrefix(host, "*") }

// find returns the entry that applies to a canonical host, or nil. As in routes, an exact host wins over a
// wildcard, and a longer wildcard wins over a shorter wildcard.
func (in *index) find(host []byte) *entry {
	if len(in.entries) == 0 {
		return nil
	}
	for len(host) > 0 {
		if e := in.entries[string(host)]; e != nil {
			return e
		}
		dot := bytes.IndexByte(host[1:], '.')
		if dot < 0 {
			break
		}
		host = host[1+dot:]
	}
	return in.entries[keyOf(allHosts)]
}

// affects reports whether the maintenance of a host can reject requests that a route would get.
func affects(host string, route *routetable.Route) bool {
	return len(route.Hosts) == 0 || slices.ContainsFunc(route.Hosts, func(other string) bool {
		other = strings.ToLower(other)
		return covers(host, other) || covers(other, host)
	})
}

// covers reports whether pattern matches all hosts that other matches.
func covers(pattern, other string) bool {
	suffix, isWildcard := strings.CutPrefix(pattern, "*")
	return pattern == other || (isWildcard && strings.HasSuffix(other, suffix))
}
