package routetable

import (
	"slices"
	"strings"
)

// isIdentity reports whether the header's value has a placeholder for something that authentication has verified.
func (f *Field) isIdentity() bool {
	verified := []Variable{
		Claim, TenantName, TenantPlan, TenantKeyName,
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
