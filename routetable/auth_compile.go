package routetable

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/gaissmai/bart"

	"github.com/meshgw/meshgw/routetable/canonical"
	"github.com/meshgw/meshgw/routetable/check"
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

// maxClaimName is the maximum length of a claim's name in bytes.
const maxClaimName = 128

// isClaimName reports whether a route file can refer to a claim by this name. Identity providers also use names
// such as cognito:groups and https://example.com/org. ":-" is rejected, because it looks like a default value.
func isClaimName(name string) bool {
	isForbidden := func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"{}=\`, r) }
	return name != "" &&
		len(name) <= maxClaimName &&
		!strings.Contains(name, ":-") &&
		!strings.ContainsFunc(name, isForbidden)
}

// suppliesClaims reports whether the method sets the claims of the requests that it accepts.
func (a *Auth) suppliesClaims() bool { return a.JWT != nil || a.Login != nil || a.Introspect != nil }

func (r *Route) suppliesClaims() bool {
	return slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.suppliesClaims() })
}

// claimsInHeaders yields the field and the claim's name for each claim in the request headers of a route.
func (r *Route) claimsInHeaders(yield func(field, claim string) bool) {
	in := func(at string, values map[string]string) bool {
		for _, name := range slices.Sorted(maps.Keys(values)) {
			parts, _, _ := parseTemplate(values[name], pageRequestVariables())
			for _, p := range parts {
				if p.Variable == Claim && !yield(at+"."+name, p.Text) {
					return false
				}
			}
		}
		return true
	}
	inOps := func(at string, ops *HeaderOps) bool {
		return ops == nil || (in(at+"request_headers.set", ops.Set) && in(at+"request_headers.add", ops.Add))
	}
	if !inOps("", r.RequestHeaders) {
		return
	}
	for i := range r.Split {
		if !inOps(check.Element("split", i)+".", r.Split[i].RequestHeaders) {
			return
		}
	}
	for i := range r.ErrorPages {
		if !inOps(check.Element("error_pages", i)+".", r.ErrorPages[i].RequestHeaders) {
			return
		}
	}
}

// claimsInRewrite yields the field and the claim's name for each claim in the rewrite of a route.
func (r *Route) claimsInRewrite(yield func(field, claim string) bool) {
	if r.Rewrite == nil {
		return
	}
	in := func(field, text string) bool {
		parts, _, _ := parseTemplate(text, queryVariables())
		return !slices.ContainsFunc(parts, func(p Part) bool { return p.Variable == Claim && !yield(field, p.Text) })
	}
	if in("rewrite.path_format", r.Rewrite.PathFormat) {
		in("rewrite.query", valueOr(r.Rewrite.Query, ""))
	}
}

// ClaimsInUse returns the names of the claims that the rule's request headers, rewrite, limits, load balancing and cache
// read. A name may be repeated.
func (r *CompiledRoute) ClaimsInUse() (names []string) {
	for _, claim := range r.Spec.claimsInHeaders {
		names = append(names, claim)
	}
	for _, claim := range r.Spec.claimsInRewrite {
		names = append(names, claim)
	}
	for _, t := range r.Targets {
		if claim := t.Upstream.Hash.Claim; claim != "" {
			names = append(names, claim)
		}
	}
	for _, l := range r.Limits {
		for _, part := range l.Key {
			if part.Kind == KeyClaim {
				names = append(names, part.Claim)
			}
		}
	}
	return append(names, r.Spec.Cache.Claims()...)
}

// HasQueryKeys reports whether the rule reads API keys from the query.
func (r *CompiledRoute) HasQueryKeys() bool {
	return slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.queryKey() != "" })
}

// IsQueryKey reports whether the rule reads an API key from the query parameter with a decoded name.
func (r *CompiledRoute) IsQueryKey(name []byte) bool {
	return len(name) > 0 && slices.ContainsFunc(r.Auth, func(a Auth) bool { return a.queryKey() == string(name) })
}

// PassesQueryKey is like IsQueryKey, but only for the parameters that the upstream gets.
func (r *CompiledRoute) PassesQueryKey(name []byte) bool {
	isPassed := func(a Auth) bool { return a.queryKey() == string(name) && a.APIKey.PassQuery }
	return len(name) > 0 && slices.ContainsFunc(r.Auth, isPassed)
}

// HasQueryKeys reports whether any rule reads API keys from the query.
func (t *Table) HasQueryKeys() bool { return len(t.queryKeys) > 0 }

// IsQueryKey reports whether any rule reads an API key from the query parameter with a decoded name.
func (t *Table) IsQueryKey(name []byte) bool { return t.queryKeys[string(name)] }

// queryKey returns the query parameter from which the method reads an API key, or "".
func (a *Auth) queryKey() string {
	if a.APIKey == nil {
		return ""
	}
	return a.APIKey.Query
}

func queryKeysOf(rules []*CompiledRoute) map[string]bool {
	names := map[string]bool{}
	for _, r := range rules {
		for i := range r.Auth {
			if name := r.Auth[i].queryKey(); name != "" {
				names[name] = true
			}
		}
	}
	return names
}

// isIdentity reports whether the header's value has a placeholder for something that authentication has verified.
func (f *Field) isIdentity() bool {
	verified := []Variable{
		Claim, TenantName, TenantPlan, TenantKeyName, TenantKeyScopes,
		ClientCertVerify, ClientCertSubject, ClientCertIssuer, ClientCertSerial, ClientCertPEM,
	}
	return slices.ContainsFunc(f.Parts, func(p Part) bool { return slices.Contains(verified, p.Variable) })
}

// protectIdentities removes the client's values of the headers to which e adds an identity. An upstream could not tell
// these values from the verified value. It returns e, which may be nil.
func (e *HeaderEdit) protectIdentities() *HeaderEdit {
	if e == nil {
		return nil
	}
	for _, f := range e.Add {
		if f.isIdentity() {
			e.withhold(f)
		}
	}
	return e
}

// withhold removes the client's values of the header f, in all its spellings.
func (e *HeaderEdit) withhold(f Field) {
	e.addAlias(f)
	if !e.names(f.Name) {
		e.Remove = append(e.Remove, f.Name)
	}
}

// withAliases lists the aliases of the headers that e sets or removes. It returns e.
func (e *HeaderEdit) withAliases() *HeaderEdit {
	for _, name := range e.Remove {
		e.addAlias(Field{Name: name})
	}
	for _, f := range e.Set {
		e.addAlias(f)
	}
	return e
}

// addAlias adds the alias of f, if it has one. A header that only passes on one of its own spellings has none, because
// the client chooses its value anyway.
func (e *HeaderEdit) addAlias(f Field) {
	alias := withDashes(f.Name)
	isPassedOn := len(f.Parts) == 1 && f.Parts[0].Variable == RequestHeader && withDashes(f.Parts[0].Text) == alias
	if alias != f.Name && !isPassedOn {
		e.Aliases = append(e.Aliases, alias)
	}
}

// withDashes returns a lower-case header name with a dash in place of all its punctuation.
func withDashes(name string) string {
	return strings.Map(func(c rune) rune {
		if ('a' <= c && c <= 'z') || ('0' <= c && c <= '9') {
			return c
		}
		return '-'
	}, name)
}

// compileRequestHeaders compiles the request_headers of a route. If one destination of a split gets an identity in a
// header, the client's value of that header is removed for the other destinations and for the mirrors too.
func compileRequestHeaders(route *Route) *HeaderEdit {
	edit := compileHeaderOps(route.RequestHeaders).protectIdentities()
	for i := range route.Split {
		own := compileHeaderOps(route.Split[i].RequestHeaders)
		if own == nil {
			continue
		}
		for _, f := range slices.Concat(own.Set, own.Add) {
			if !f.isIdentity() {
				continue
			}
			if edit == nil {
				edit = new(HeaderEdit)
			}
			edit.withhold(f)
		}
	}
	return edit
}
