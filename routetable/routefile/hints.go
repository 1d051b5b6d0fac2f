package routefile

import (
	"fmt"
	"reflect"
	"slices"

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
