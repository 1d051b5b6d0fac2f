package routetable

import (
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable/guard"
)

// describeGuards tells package guard about a compiled route.
func (r *CompiledRoute) describeGuards() {
	r.protection = guard.Route[CompiledRoute]{
		Route:          &r.conditions,
		Comparer:       r,
		Of:             r,
		Name:           r.Name,
		Owner:          r.program,
		Guards:         r.identifyGuards(),
		Listeners:      r.Spec.Listeners,
		Limits:         r.Spec.Limits,
		ExemptFrom:     r.Spec.ExemptFrom,
		Forwards:       len(r.Targets) > 0,
		RewritesPath:   r.RewritesPath(),
		KeepsSlashes:   r.Spec.EncodedSlashes == "keep",
		Redirects:      r.Redirect != nil,
		RefusesAll:     r.Spec.refusesAll(),
		NamesSemicolon: slices.ContainsFunc(r.Spec.Match, namesSemicolon),
	}
	if r.Spec.Files != nil {
		r.protection.Dir = r.Spec.Files.Dir
	}
	if r.RoutesByModel() { // like a limit, by_model must not be avoidable by another spelling of the path
		r.protection.Limits = append(slices.Clip(r.Spec.Limits), "by_model of "+r.Name)
	}
	r.protection.Prepare()
}

// namesSemicolon reports whether the path of m has a semicolon outside a character class such as [^;].
func namesSemicolon(m Match) bool {
	hasSemicolon := func(text string) bool {
		return strings.Contains(text, ";") || strings.Contains(text, "%3B") || strings.Contains(text, "%3b")
	}
	return hasSemicolon(m.Path) || hasSemicolon(m.PathPrefix) ||
		(hasSemicolon(m.PathRegex) && hasSemicolon(characterClass.ReplaceAllString(m.PathRegex, "")))
}

// hasGuards is a faster form of r.Spec.isProtected.
func (r *CompiledRoute) hasGuards() bool { return r.protection.HasGuards() }

// IsRestricted reports whether the route has a guard or a limit, and so also gets other spellings of its paths.
func (r *CompiledRoute) IsRestricted() bool { return r.protection.IsRestricted() }

// CaseHidesGuard reports whether ProtectedSpelling has a result. It does not allocate.
func (t *Table) CaseHidesGuard(r *Request, rule *CompiledRoute) bool {
	return t.setOf(r, rule).guards.HidesGuard((*guard.Request)(r), &rule.protection)
}

// ProtectedSpelling returns the path whose guards or limits a request that has matched rule would get past, by the case
// or the ending of its path. See guard.Table.Respell.
func (t *Table) ProtectedSpelling(r *Request, rule *CompiledRoute) (path []byte, canHandOver bool) {
	guards := &t.setOf(r, rule).guards
	if guards.IsPlain(rule.Index, r.Path) {
		return nil, false
	}
	path, canHandOver = guards.Respell((*guard.Request)(r), &rule.protection)
	return path, canHandOver && t.staysInPlace(r, path)
}

// ProtectedPath is like ProtectedSpelling, for a path with parameters or a final line break. See
// guard.Table.RespellLeniently.
func (t *Table) ProtectedPath(r *Request, rule *CompiledRoute) (path []byte, canHandOver bool) {
	path, canHandOver = t.setOf(r, rule).guards.RespellLeniently((*guard.Request)(r), &rule.protection)
	return path, canHandOver && t.staysInPlace(r, path)
}
