package routefile

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

const ownersKey = "owners"

// collectOwners adds the owners that one file lists.
func (f *File) collectOwners(d *decoder, value *node) {
	switch value = d.longShape(value, reflect.TypeFor[[]routetable.Owner]()); value.shape {
	case null:
	case list:
		f.objects[ownersKey] = append(f.objects[ownersKey], value.items...)
	default:
		d.report(value, &path{key: ownersKey}, "expected a list, got %s", value.shape)
	}
}

// addOwners decodes and checks the owners. A misspelled name is an error, because a tenant that loses its owner becomes
// valid on all routes.
func (f *File) addOwners(d *decoder) {
	earlierProblems := len(d.problems)
	decodeList(d, ownersKey, f.objects, &f.Spec.Owners)
	if len(f.Spec.Owners) == 0 || len(d.problems) > earlierProblems {
		return
	}
	isListed := map[routetable.ID]bool{} // has all objects of the files that can have an owner
	objects := f.Spec.Objects()
	objects.Trial = nil
	for o := range objects.All {
		isListed[o.ID()] = false
	}
	report := func(field, format string, value ...any) { d.report(f.find(field), &path{key: field}, format, value...) }
	for i, owner := range f.Spec.Owners {
		if !routetable.IsName(owner.Source) {
			report(fmt.Sprintf("owners[%d].source", i), "expected the name of a controller, got %q", owner.Source)
		}
		for j, object := range owner.Objects {
			id := routetable.ParseID(object)
			field := fmt.Sprintf("owners[%d].objects[%d]", i, j)
			switch hasOwner, exists := isListed[id]; {
			case !exists:
				report(field, "expected an object of this file, such as route/shop, got %q", object)
			case hasOwner:
				report(field, "%q is listed twice: an object has one owner", object)
			default:
				isListed[id] = true
			}
		}
	}
}

// keepOwners gives part the owners of those objects of f that keep selects.
func (f *File) keepOwners(part *File, keep func(routetable.ID) bool) {
	isDropped := func(object string) bool { return !keep(routetable.ParseID(object)) }
	for _, owner := range f.Spec.Owners {
		owner.Objects = slices.DeleteFunc(slices.Clone(owner.Objects), isDropped)
		if len(owner.Objects) > 0 {
			part.Spec.Owners = append(part.Spec.Owners, owner)
		}
	}
}
