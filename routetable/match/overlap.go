package match

import (
	"net/netip"
	"slices"
	"strings"
)

// The comparisons in this file are quick, and ignore hosts. Search decides what they leave open.

// MayPrecede reports whether m is tried before a match of the same host. A tie counts, because any edit can reverse it.
func (m *Match[R]) MayPrecede(o *Match[R]) bool {
	if m.Precedence == o.Precedence && m.byPrefix && o.byPrefix && len(m.path) != len(o.path) {
		return len(m.path) > len(o.path)
	}
	return compareSpecific(m, o) <= 0
}

// MayShareRequests reports whether a request may meet the conditions of both m and o. Rivals must have found one of the
// matches for the other.
func (m *Match[R]) MayShareRequests(o *Match[R]) bool {
	switch {
	case m.Further.contradict(o.Further), m.leavesSegment(o.Beginning()), o.leavesSegment(m.Beginning()):
		return false
	case m.excludesAllOf(o), o.excludesAllOf(m):
		return false
	case o.isExact():
		return m.acceptsPath(o.path)
	case m.isExact():
		return o.acceptsPath(m.path)
	case m.byPrefix && o.byPrefix:
		return m.includes(o.path) || o.includes(m.path)
	}
	return true
}

// AdmitsKindOf reports whether every request of o has the method, the fields and the client address that m requires.
func (m *Match[R]) AdmitsKindOf(o *Match[R]) bool {
	if m.Further == nil {
		return true
	}
	anyListener := *m.Further
	anyListener.Listeners = nil
	return anyListener.coversAll(o.Further)
}

// Methods returns the methods that m lists. It is empty if m accepts all methods.
func (m *Match[R]) Methods() []string { return m.Further.methods() }

// Pattern returns the anchored regular expression by which m selects its paths. m must have a pattern.
func (m *Match[R]) Pattern() string { return m.regex.String() }

// leavesSegment reports whether m and the beginning of another match disagree on where a segment ends. The prefix /admin
// disagrees with /administrator, and the pattern /app[^/].* disagrees with /app/admin.
func (m *Match[R]) leavesSegment(start string) bool {
	if m.extendsSegment {
		return len(start) > len(m.folded) && start[len(m.folded)] == '/'
	}
	return m.byPrefix && len(start) > len(m.path) && start[len(m.path)] != '/'
}

// contains reports whether p has every path of o. It may say no although it does, if one of them is a pattern.
func (p *paths) contains(o *paths) bool {
	switch {
	case o.isExact():
		return p.includes(o.path)
	case o.byPrefix:
		return p.byPrefix && p.includes(o.path)
	case p.regex != nil:
		return p.regex.String() == o.regex.String()
	}
	return p.byPrefix && (p.path == "" || strings.HasPrefix(o.literal, p.path+"/"))
}

func (c *Conditions) methods() []string {
	if c == nil {
		return nil
	}
	return c.Methods
}

// coversAll is like coversFields, but includes the methods.
func (c *Conditions) coversAll(o *Conditions) bool {
	isOther := func(method string) bool { return !slices.Contains(c.methods(), method) }
	coversMethods := len(c.methods()) == 0 || (len(o.methods()) > 0 && !slices.ContainsFunc(o.methods(), isOther))
	return coversMethods && c.coversFields(o)
}

// and returns conditions that hold for every request which meets both c and o, without exclusions. Both may be nil.
func (c *Conditions) and(o *Conditions) *Conditions {
	if c == nil {
		return o
	}
	if o == nil {
		return c
	}
	both := &Conditions{
		Methods:   inBoth(c.Methods, o.Methods),
		Listeners: inBoth(c.Listeners, o.Listeners),
		Headers:   slices.Concat(c.Headers, o.Headers),
		Query:     slices.Concat(c.Query, o.Query),
		Cookies:   slices.Concat(c.Cookies, o.Cookies),
		Clients:   c.Clients,
	}
	if coversClients(c.Clients, o.Clients) {
		both.Clients = o.Clients
	}
	return both
}

// inBoth returns the values that both lists accept. An empty list accepts every value.
func inBoth(a, b []string) []string {
	if len(a) == 0 {
		return b
	}
	return slices.DeleteFunc(slices.Clone(a), func(value string) bool { return !contains(b, value) })
}

// contradict reports whether it is certain that no request meets both c and o. Both may be nil.
func (c *Conditions) contradict(o *Conditions) bool {
	if c == nil || o == nil {
		return false
	}
	if areDisjoint(c.Methods, o.Methods) || areDisjoint(c.Listeners, o.Listeners) || areApart(c.Clients, o.Clients) {
		return true
	}
	theirs := o.values()
	for kind, list := range c.values() {
		for i := range list {
			if slices.ContainsFunc(theirs[kind], list[i].contradicts) {
				return true
			}
		}
	}
	return false
}

// contradicts reports whether it is certain that no value meets both v and o.
func (v *Value) contradicts(o Value) bool {
	switch {
	case v.Name != o.Name:
		return false
	case v.Regex == nil && !v.IgnoreCase:
		return !o.accepts([]byte(v.Value))
	case o.Regex == nil && (!o.IgnoreCase || v.Regex == nil):
		return !v.accepts([]byte(o.Value))
	}
	return false
}

// areDisjoint reports whether two lists have no value in common. An empty list accepts every value.
func areDisjoint(a, b []string) bool {
	return len(a) > 0 && !slices.ContainsFunc(a, func(value string) bool { return contains(b, value) })
}

// areApart reports whether two lists of networks have no address in common. An empty list accepts every address.
func areApart(a, b []netip.Prefix) bool {
	overlapsB := func(network netip.Prefix) bool { return slices.ContainsFunc(b, network.Overlaps) }
	return len(a) > 0 && len(b) > 0 && !slices.ContainsFunc(a, overlapsB)
}
