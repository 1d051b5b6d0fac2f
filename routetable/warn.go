package routetable

import (
	"slices"

	"github.com/meshgw/meshgw/internal/text/printable"
)

// warning is the name of a kind of warning. Route files list these names in ignore_warnings, so a released name never
// changes. docs/reference/warnings.md describes each name.
type warning string

const (
	warnBypassed         warning = "bypassed"
	warnCacheableErrors  warning = "cacheable-errors"
	warnCORSAnyOrigin    warning = "cors-any-origin"
	warnDeniesAll        warning = "denies-all"
	warnDuplicate        warning = "duplicate"
	warnEmptyList        warning = "empty-list"
	warnEmptyPath        warning = "empty-path" // reported by package routefile
	warnForeignVariable  warning = "foreign-variable"
	warnHostBits         warning = "host-bits"
	warnInsecureTLS      warning = "insecure-tls"
	warnLiteralGroup     warning = "literal-group"
	warnLiteralWildcard  warning = "literal-wildcard"
	warnNeverMatches     warning = "never-matches"
	warnNoClaims         warning = "no-claims"
	warnNoEffect         warning = "no-effect"
	warnNoEndpoints      warning = "no-endpoints"
	warnNoFailover       warning = "no-failover"
	warnPartialRegex     warning = "partial-regex"
	warnRateWithoutBurst warning = "rate-without-burst"
	warnResponseTimeout  warning = "response-timeout"
	warnShadowed         warning = "shadowed"
	warnSharedCookie     warning = "shared-cookie"
	warnTrailingSlash    warning = "trailing-slash"
	warnUnknownWarning   warning = "unknown-warning"
	warnUnprotectedHost  warning = "unprotected-host"
)

func allWarnings() []warning {
	return []warning{
		warnBypassed,
		warnCacheableErrors,
		warnCORSAnyOrigin,
		warnDeniesAll,
		warnDuplicate,
		warnEmptyList,
		warnEmptyPath,
		warnForeignVariable,
		warnHostBits,
		warnInsecureTLS,
		warnLiteralGroup,
		warnLiteralWildcard,
		warnNeverMatches,
		warnNoClaims,
		warnNoEffect,
		warnNoEndpoints,
		warnNoFailover,
		warnPartialRegex,
		warnRateWithoutBurst,
		warnResponseTimeout,
		warnShadowed,
		warnSharedCookie,
		warnTrailingSlash,
		warnUnknownWarning,
		warnUnprotectedHost,
	}
}

// ignoredBy returns the names of the warnings that an object silences.
func ignoredBy(o Object) []string {
	switch o := o.(type) {
	case *Route:
		return o.IgnoreWarnings
	case *Upstream:
		return o.IgnoreWarnings
	case *Limit:
		return o.IgnoreWarnings
	}
	return nil
}

// withWarning appends a warning about the object o, unless o silences it. path is the path of the field in its Spec.
func (ps Problems) withWarning(name warning, o Object, path, format string, args ...any) Problems {
	if slices.Contains(ignoredBy(o), string(name)) {
		return ps
	}
	return append(ps, Problem{
		Severity: Warning,
		Name:     string(name),
		Path:     path,
		Object:   o.ID().String(),
		Message:  printable.Message(format, args...),
	})
}

// warningNames checks the key ignore_warnings of the current object. An unknown name is not an error, because a node
// must keep serving a route that silences a warning of a later release.
func (v *validator) warningNames() {
	for field, name := range v.Each("ignore_warnings", v.ignored) {
		if slices.Contains(allWarnings(), warning(name)) {
			continue
		}
		known := map[string]struct{}{}
		for _, w := range allWarnings() {
			known[string(w)] = struct{}{}
		}
		v.warnf(warnUnknownWarning, field, "there is no warning with the name %q%s", name, DidYouMean(name, known))
	}
}
