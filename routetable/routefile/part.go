package routefile

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// Origins returns the file name of each object.
func (f *File) Origins() map[routetable.ID]string {
	from := map[routetable.ID]string{}
	each(f, func(list string, at int, o routetable.Object) { from[o.ID()] = f.objects[list][at].file.name })
	return from
}

// Part returns the objects of f for which keep returns true, with their positions.
func (f *File) Part(keep func(routetable.ID) bool) *File {
	part := &File{Spec: new(routetable.Spec), objects: map[string][]*node{}}
	routes := 0
	for i := range f.Spec.Routes {
		if keep(f.Spec.Routes[i].ID()) {
			routes++
		}
	}
	part.Spec.Routes = slices.Grow(part.Spec.Routes, routes) // may be a large part of the whole table
	each(f, func(list string, at int, o routetable.Object) {
		if keep(o.ID()) {
			part.Spec.Add(o)
			part.objects[list] = append(part.objects[list], f.objects[list][at])
		}
	})
	return part
}

// each calls do with every object and its index in the list.
func each(f *File, do func(list string, at int, o routetable.Object)) {
	all, count := f.Spec.Objects(), map[string]int{}
	for o := range all.All {
		list := listKey(o.ID().Kind)
		do(list, count[list], o)
		count[list]++
	}
}

// listKey returns the key of the list of this kind.
func listKey(kind string) string {
	return objectLists()[slices.Index(routetable.Kinds(), kind)]
}

// DeclaresNone reports whether files mean that there are no objects of a kind. An empty list says
// so, and so does a missing key in a file with other objects. But a key without a value
// says nothing, nor does a file without any list: it may come from a template with an empty
// loop.
func DeclaresNone(env func(name string) (value string, set bool), kind string, files ...Source) bool {
	hasList := false
	for _, file := range files {
		root, _ := parse(file.Name, file.Data, env)
		if root == nil || root.shape != mapping {
			continue
		}
		if own := root.get(listKey(kind)); own != nil {
			if own.shape != list {
				return false
			}
			hasList = true
		}
		for _, key := range append(objectLists(), "include") {
			other := root.get(key)
			hasList = hasList || (other != nil && other.shape == list && (len(other.items) > 0 || key == "routes"))
		}
	}
	return hasList
}

// EncodeForPrune writes spec as a route file for an edit that deletes all other objects. A
// kind that files say nothing about (see DeclaresNone) gets a key without a value, so that its
// objects are not deleted.
func EncodeForPrune(env func(name string) (value string, set bool), spec *routetable.Spec, files ...Source) ([]byte, error) {
	doc, err := EncodeYAML(spec)
	if err != nil {
		return nil, err
	}
	counts, objects := map[string]int{}, spec.Objects()
	for o := range objects.All {
		counts[o.ID().Kind]++
	}
	empty, silent := "", ""
	for _, kind := range routetable.Kinds() {
		switch {
		case counts[kind] > 0:
		case DeclaresNone(env, kind, files...):
			if kind != routetable.KindSetting { // to have none it is enough to leave out the key
				empty += listKey(kind) + ": []\n"
			}
		case kind == routetable.KindSetting && silent != "" && len(counts) == 0: // nor do the lists say anything
		default:
			silent += listKey(kind) + ":\n"
		}
	}
	switch {
	case len(counts) > 0:
		return append(doc, silent...), nil
	case silent == "":
		return []byte("routes: []\n"), nil
	}
	return []byte(empty + silent), nil
}
