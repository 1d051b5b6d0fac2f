package routetable

import (
	"cmp"
	"net"
	"net/netip"
	"strconv"
	"strings"
)

// SharesPort reports whether a node that has l open cannot also open other, whatever their regions are.
func (l *Listener) SharesPort(other *Listener) bool {
	a, b := socketOf(l), socketOf(other)
	sharesHost := a.host == b.host || a.host == "" || b.host == ""
	return a.port == b.port && sharesHost
}

// socket is the place that a listener takes, in one spelling. An empty host or region means all of them.
type socket struct {
	host, region string
	port         int // zero if the address is malformed
}

func socketOf(l *Listener) socket {
	host, number, _ := net.SplitHostPort(l.Address)
	port, _ := strconv.Atoi(number)
	switch ip, err := netip.ParseAddr(host); {
	case strings.EqualFold(host, "localhost"):
		host = "127.0.0.1" // the address that Go prefers
	case err != nil:
		host = strings.ToLower(host)
	case ip.Unmap().IsUnspecified(): // Go listens on both IP versions
		host = ""
	default:
		host = ip.Unmap().String()
	}
	return socket{host, l.Region, port}
}

// ports reports listeners that want the same port on one node. The first listeners, as many as written, are those of
// an edit. They are checked last, so that a conflict is reported at the listener that the user can correct.
func (v *validator) ports(all []*Listener, written int) {
	// Each listener is also recorded with anything in place of its host and region, so that a listener for all
	// hosts or all regions finds it without a search.
	const anything = "*"
	rivals := func(value string) []string {
		if value == "" {
			return []string{anything}
		}
		return []string{value, ""}
	}
	taken := map[socket]*Listener{}
	for n := range all {
		i := (n + written) % len(all)
		l := all[i]
		s := socketOf(all[i])
		var other *Listener
		for _, host := range rivals(s.host) {
			for _, region := range rivals(s.region) {
				other = cmp.Or(other, taken[socket{host, region, s.port}])
			}
		}
		if other != nil && s.port != 0 {
			v.at("listeners", i, l)
			v.crossErrorf("address", "listener %s already uses the address %s", other.Name, other.Address)
		}
		for _, host := range []string{s.host, anything} {
			for _, region := range []string{s.region, anything} {
				taken[socket{host, region, s.port}] = l
			}
		}
	}
}
