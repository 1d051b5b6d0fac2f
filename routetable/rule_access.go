package routetable

import (
	"net/netip"

	"github.com/gaissmai/bart"

	"github.com/meshgw/meshgw/routetable/canonical"
)

// prefixSet hides bart.Lite. If a field had that type, every package that can reach the field would compile bart's
// generic methods again.
type prefixSet interface {
	Insert(netip.Prefix)
	Lookup(netip.Addr) bool
}

// CompiledAccess allows or denies clients by address. It combines all Access objects. The zero
// CompiledAccess allows every client.
type CompiledAccess struct {
	allow, deny prefixSet // nil = not set
}

// Admits reports whether requests from ip are accepted. An unknown client, whose address is "::", passes neither an
// allow list nor a deny list. It does not allocate.
func (a *CompiledAccess) Admits(ip netip.Addr) bool {
	if ip == canonical.UnknownClient() {
		return a.allow == nil && a.deny == nil
	}
	if a.deny != nil && a.deny.Lookup(ip) {
		return false
	}
	return a.allow == nil || a.allow.Lookup(ip)
}

// AdmitsAddress reports whether the route's allow and deny lists accept requests from ip. It does not allocate.
func (r *CompiledRoute) AdmitsAddress(ip netip.Addr) bool { return r.access.Admits(ip) }

// networkSet returns nil for an empty list.
func networkSet(networks []netip.Prefix) prefixSet {
	if len(networks) == 0 {
		return nil
	}
	set := new(bart.Lite)
	for _, p := range networks {
		set.Insert(p)
	}
	return set
}

func compileAccess(all []*Access) (r CompiledAccess) {
	for _, a := range all {
		r.allow = addNetworks(r.allow, a.Allow)
		r.deny = addNetworks(r.deny, a.Deny)
	}
	return r
}

func addNetworks(set prefixSet, c *CIDRs) prefixSet {
	if c == nil {
		return set
	}
	if set == nil {
		set = new(bart.Lite)
	}
	for _, p := range parseCIDRs(c) {
		set.Insert(p)
	}
	return set
}
