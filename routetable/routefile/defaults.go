package routefile

import (
	"reflect"
	"slices"
	"strings"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/check"
)

// defaults checks the defaults of a file and returns them by kind.
func (d *decoder) defaults(block *node) map[string]*node {
	if block == nil || block.shape == null {
		return nil
	}
	if block.shape != mapping {
		d.report(block, &path{key: "defaults"}, "expected a mapping, got %s", block.shape)
		return nil
	}
	parts := map[string]*node{}
	for i, k := range block.keys {
		part := block.items[i]
		at := &path{&path{key: "defaults"}, k.text, 0}
		into := routetable.NewObject(k.text)
		if into == nil || k.text == routetable.KindSetting {
			d.report(k, at, "unknown key %q: expected upstream, route, limit, tenant, access, listener or team", k.text)
			continue
		}
		if name := part.get("name"); name != nil {
			d.report(name, &path{above: at, key: "name"}, "name cannot have a default")
		}
		part = d.longShape(part, reflect.TypeOf(into))
		d.value(part, at, reflect.ValueOf(into).Elem())
		if part.shape == mapping {
			parts[k.text] = part
		}
	}
	return parts
}

// withDefaults returns n with default values from under for keys that n does not have.
func withDefaults(n, under *node) *node {
	if under == nil || n.shape != mapping || under.shape != mapping {
		return n
	}
	under = withoutRemoved(under, n.get("remove"))
	out := *n
	out.children = &children{keys: slices.Clone(n.keys), items: slices.Clone(n.items)}
	for i, k := range out.keys {
		out.items[i] = withDefaults(out.items[i], under.get(k.text))
	}
	for i, k := range under.keys {
		if n.get(k.text) == nil {
			out.keys = append(out.keys, k)
			out.items = append(out.items, under.items[i])
		}
	}
	return &out
}

// withoutRemoved returns the default header changes without the headers that an object's own remove lists. Headers are
// removed before they are set, so the default would win otherwise. remove may be nil.
func withoutRemoved(defaults, remove *node) *node {
	if remove == nil || remove.shape != list || defaults.shape != mapping {
		return defaults
	}
	isRemoved := func(name string) bool {
		return slices.ContainsFunc(remove.items, func(n *node) bool { return strings.EqualFold(n.text, name) })
	}
	out := defaults.within(mapping)
	out.keys = defaults.keys
	out.items = slices.Clone(defaults.items)
	for i, value := range defaults.items {
		switch {
		case value.shape == mapping: // set, add or set_if_absent
			out.items[i] = value.withoutKeys(isRemoved)
		case value.shape == list && defaults.keys[i].text == "by_status":
			out.items[i] = value.within(list)
			for _, block := range value.items {
				out.items[i].items = append(out.items[i].items, withoutRemoved(block, remove))
			}
		}
	}
	return out
}

// withoutUnusableDefaults returns a route without the inherited values that its action cannot use. own is the route as it
// is written, and merged also has all defaults.
func (d *decoder) withoutUnusableDefaults(merged, own *node) *node {
	var route routetable.Route
	quiet := decoder{fields: d.fields} // the errors are reported when the result is decoded
	quiet.value(merged, &path{key: "route"}, reflect.ValueOf(&route).Elem())
	unusable := route.UnusableDefaults(func(key string) bool { return own.get(key) != nil })
	if len(unusable) == 0 {
		return merged
	}
	out := merged.withoutKeys(func(key string) bool { return slices.Contains(unusable, key) })
	for i, value := range out.items {
		if value.shape != list {
			continue
		}
		out.items[i] = value.within(list)
		for j, element := range value.items {
			if !slices.Contains(unusable, check.Element(out.keys[i].text, j)) {
				out.items[i].items = append(out.items[i].items, element)
			}
		}
	}
	return out
}

// withoutKeys returns a copy of the mapping n without some of its keys.
func (n *node) withoutKeys(isDropped func(key string) bool) *node {
	out := n.within(mapping)
	for i, key := range n.keys {
		if !isDropped(key.text) {
			out.keys = append(out.keys, key)
			out.items = append(out.items, n.items[i])
		}
	}
	return out
}
