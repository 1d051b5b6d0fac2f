package routetable

import (
	"bytes"

	"github.com/meshgw/meshgw/routetable/canonical"
)

const sameRoute = "same_route"

func (r *Route) keepsEncodedSlashes() bool {
	return r.EncodedSlashes == "keep" || r.EncodedSlashes == sameRoute
}

// AcceptsEncodedSlashes applies encoded_slashes: same_route to a request that has matched rule. It reports whether
// the rule would also get the request if %2F, %5C or both were slashes, as some servers read them. It is true for
// rules with another setting.
func (t *Table) AcceptsEncodedSlashes(r *Request, rule *CompiledRoute) bool {
	return !rule.hasPathKeys ||
		rule.Spec.EncodedSlashes != sameRoute ||
		!canonical.HasEscapedSlash(r.Path) ||
		t.matchesDecoded(*r, rule)
}

func (t *Table) matchesDecoded(r Request, rule *CompiledRoute) bool {
	asSlash := func(path []byte, escape string) []byte { return bytes.ReplaceAll(path, []byte(escape), []byte("/")) }
	slashes := asSlash(r.Path, canonical.EscapedSlash)
	for _, decoded := range [][]byte{slashes, asSlash(r.Path, "%5C"), asSlash(slashes, "%5C")} {
		var err error
		if r.Path, err = canonical.AppendPath(nil, decoded); err != nil {
			return false
		}
		if hit, ok := t.Match(&r); !ok || hit.Rule != rule {
			return false
		}
	}
	return true
}
