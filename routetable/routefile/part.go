package routefile

import (
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// Origins returns the file name of each object.
func (f *File) Origins() map[routetable.ID]string {
	from := map[routetable.ID]string{}
	each(f, func(list string, at int, o routetable.Object) {
		from[o.ID()] = f.objects[list][at].file.name
	})
	return from
}

// Part returns the objects of f for which keep returns true, with their positions.
func (f *File) Part(keep func(routetable.ID) bool) *File {
	part := &File{Spec: new(routetable.Spec), objects: map[string][]*node{}, outline: f.outline}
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
	f.keepOwners(part, keep)
	return part
}

// each calls do with every object and its index in the list.
func each(f *File, do func(list string, at int, o routetable.Object)) {
	all := f.Spec.Objects()
	count := map[string]int{}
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
