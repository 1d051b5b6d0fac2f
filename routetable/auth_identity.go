package routetable

import (
	"maps"
	"slices"
	"strings"
)

// IdentityHeaders returns, by the name of an upstream, the lower-case headers in which some route tells that upstream
// what its auth has verified. The upstream trusts these headers, so no route may pass on a client's own values. The
// call walks all routes.
//
// Authorization and Cookie are left out, because they are the client's own credentials, which the upstream verifies.
func (t *Table) IdentityHeaders() map[string][]string {
	all := map[string][]string{}
	for _, r := range t.CompiledRoutes() {
		for _, name := range r.identityHeaders() {
			for upstream := range r.Receivers {
				if name != "authorization" && name != "cookie" && !slices.Contains(all[upstream], name) {
					all[upstream] = append(all[upstream], name)
				}
			}
		}
	}
	return all
}

// Receivers yields the names of the upstreams that get the route's requests or copies of them.
func (r *CompiledRoute) Receivers(yield func(upstream string) bool) {
	for i := range r.Targets {
		if !yield(r.Targets[i].Upstream.Name) {
			return
		}
	}
	for m := r.Mirror; m != nil; m = m.Next {
		if !yield(m.Upstream.Name) {
			return
		}
	}
}

// identityHeaders returns the headers that the route's auth sets, itself or through placeholders in request_headers.
func (r *CompiledRoute) identityHeaders() (names []string) {
	if len(r.Auth) == 0 {
		return nil
	}
	for i := range r.Auth {
		switch a := &r.Auth[i]; {
		case a.Forward != nil:
			names = append(names, a.Forward.CopyHeaders...)
		case a.Introspect != nil:
			names = slices.AppendSeq(names, maps.Keys(a.Introspect.Headers))
		case a.Login != nil:
			names = slices.AppendSeq(names, maps.Keys(a.Login.Headers))
			if a.Login.AccessTokenHeader != "" {
				names = append(names, a.Login.AccessTokenHeader)
			}
		}
	}
	names = r.RequestHeaders.appendIdentities(names)
	for i := range r.Targets {
		if own := r.Targets[i].Rule; own != nil {
			names = own.RequestHeaders.appendIdentities(names)
		}
	}
	for i, name := range names {
		names[i] = strings.ToLower(name)
	}
	return names
}

// appendIdentities appends the names of the headers to which e gives an identity. e may be nil.
func (e *HeaderEdit) appendIdentities(names []string) []string {
	if e == nil {
		return names
	}
	for _, f := range slices.Concat(e.Set, e.Add) {
		if f.isIdentity() {
			names = append(names, f.Name)
		}
	}
	return names
}
