package routefile

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
)

// Each function in this file returns the end of an error message, which names the cure for a common mistake. It returns
// "" for other mistakes.

// emptyBlockHint is for a key without a value, such as api_key:, whose block of type t has no required keys.
func (d *decoder) emptyBlockHint(at *path, t reflect.Type) string {
	if at.key == "" || !d.mayBeEmpty(t) {
		return ""
	}
	return fmt.Sprintf(": write %s: {} to use the defaults", at.key)
}

// noKeysHint is for api_key_sha256: without a value, which remains when the line of the last key is deleted.
func noKeysHint(n *node, at *path) string {
	if n.shape != null || at == nil || at.key != "api_key_sha256" {
		return ""
	}
	return ": write api_key_sha256: [] for a tenant without keys"
}

// mayBeEmpty reports whether t is a block without required keys.
func (d *decoder) mayBeEmpty(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && !slices.ContainsFunc(d.fieldsOf(t), func(f field) bool { return f.required })
}

// bareKeyHint is for a value that is the name of a key of its own block, as in auth: api_key. t is the type of the
// block, or of a list of them.
func (d *decoder) bareKeyHint(n *node, t reflect.Type) string {
	if t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if n.shape != scalar || t.Kind() != reflect.Struct {
		return ""
	}
	fields := d.fieldsOf(t)
	switch i := indexOfField(fields, n.text); {
	case i < 0:
		return ""
	case fields[i].typ.Kind() == reflect.Pointer && d.mayBeEmpty(fields[i].typ.Elem()):
		return fmt.Sprintf(": write {%s: {}} instead of %[1]s", n.text)
	}
	return fmt.Sprintf(": write {%s: ...} instead of %[1]s", n.text)
}

// switchHint is for true or false in place of a block of type t, as in compress: true.
func (d *decoder) switchHint(n *node, at *path, t reflect.Type) string {
	if n.shape != scalar || at == nil || at.key == "" || t.Kind() != reflect.Struct {
		return ""
	}
	switch strings.ToLower(n.text) {
	case "true", "on", "yes":
		return d.emptyBlockHint(at, t)
	case "false", "off", "no":
		if d.hasKey(t, "enabled") {
			return fmt.Sprintf(": write %s: {enabled: false}", at.key)
		}
		return ": remove the key if you do not need it"
	}
	return ""
}

// inlineObjectHint is for a limit or a list of endpoints that is written where a route expects a name.
func inlineObjectHint(n *node, at *path, t reflect.Type) string {
	switch {
	case at == nil:
	case at.key == "upstream" && t.Kind() == reflect.String && n.shape != null:
		return endpointsCure
	case at.key == "limits" && t == reflect.TypeFor[[]string]() && n.shape == mapping,
		at.isLimitName() && t.Kind() == reflect.String && n.shape == mapping,
		at.key == "rate_limits" && t.Kind() == reflect.Bool:
		return limitCure
	}
	return ""
}

// isLimitName reports whether p is an element of the limits of a route or an area.
func (p *path) isLimitName() bool {
	return p != nil && p.key == "" && p.above != nil && p.above.key == "limits" && p.above.above != nil
}

// unknownKeyHint is for the unknown key at index i of a block of type t. If nothing else helps, it lists the keys.
func (d *decoder) unknownKeyHint(block *node, i int, t reflect.Type) string {
	key := block.keys[i].text
	known := map[string]struct{}{}
	for _, f := range d.fieldsOf(t) {
		known[f.name] = struct{}{}
	}
	hint := cmp.Or(
		guessedKeyHint(key, t),
		d.misplacedKeyHint(block, i, t),
		routetable.DidYouMean(key, known),
		d.otherBlockHint(key, t),
	)
	if hint != "" || len(known) == 0 {
		return hint
	}
	return ": expected one of " + strings.Join(slices.Sorted(maps.Keys(known)), ", ")
}

// misplacedKeyHint is for the unknown key at index i of a block of type t. The key may belong in a route's match, or be
// the second value in {hosts: a, b}.
func (d *decoder) misplacedKeyHint(block *node, i int, t reflect.Type) string {
	key := block.keys[i].text
	isRoute := t == reflect.TypeFor[routetable.Route]()
	if isRoute && indexOfField(d.fieldsOf(reflect.TypeFor[routetable.Match]()), key) >= 0 {
		return fmt.Sprintf(": it belongs in match, as in match: {%s: ...}", key)
	}
	if i == 0 || block.items[i].shape != null || block.keys[i-1].line != block.keys[i].line {
		return ""
	}
	fields := d.fieldsOf(t)
	if before := indexOfField(fields, block.keys[i-1].text); before >= 0 && fields[before].typ.Kind() == reflect.Slice {
		return fmt.Sprintf(": write several values as a list in brackets, such as %s: [a, b]", fields[before].name)
	}
	return ""
}
