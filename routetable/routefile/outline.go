package routefile

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/meshgw/meshgw/routetable"
)

// outline is what the top-level keys of route files say about the kinds of objects that the files do not have.
type outline struct {
	hasContent  bool     // a file has objects, or says routes: []
	hasNoRoutes bool     // a file says routes: []
	listed      []string // the kinds whose key has a list
	blank       []string // the kinds whose key has no list

	unmatched routetable.Problems // a warning for each pattern in include that matches no file
}

func outlineOf(env func(name string) (value string, set bool), files []Source) (o outline) {
	for _, file := range files {
		if root, _ := parse(file, env, new(size)); root != nil {
			o.add(file, root)
		}
	}
	return o
}

func (o *outline) add(file Source, root *node) {
	o.unmatched = append(o.unmatched, file.unmatched...)
	for _, kind := range routetable.Kinds() {
		switch value := root.get(listKey(kind)); {
		case value == nil:
		case value.shape != list:
			o.blank = append(o.blank, kind)
		default:
			o.listed = append(o.listed, kind)
			o.hasNoRoutes = o.hasNoRoutes || (kind == routetable.KindRoute && len(value.items) == 0)
			o.hasContent = o.hasContent || o.hasNoRoutes || len(value.items) > 0
		}
	}
}

func (o *outline) declaresNone(kind string) bool {
	if kind == routetable.KindTeam && !slices.Contains(o.listed, kind) && slices.ContainsFunc(o.blank, hasList) {
		return false // see emptyKeys
	}
	return !slices.Contains(o.blank, kind) && (o.hasContent || slices.Contains(o.listed, kind))
}

func hasList(kind string) bool { return kind != routetable.KindSetting }

// absentKinds returns the kinds of which spec has no objects, divided into those that the files declare to have none,
// and those that they say nothing about. If an include matches no file, the objects of any kind may be in the files
// that it was meant for, so only an empty list counts.
func (o *outline) absentKinds(spec *routetable.Spec) (none, undeclared []string) {
	isPresent := map[string]bool{}
	objects := spec.Objects()
	for object := range objects.All {
		isPresent[object.ID().Kind] = true
	}
	isIncomplete := len(o.unmatched) > 0 && !o.hasNoRoutes
	for _, kind := range routetable.Kinds() {
		mayBeMissing := isIncomplete && kind != routetable.KindSetting && !slices.Contains(o.listed, kind)
		switch {
		case isPresent[kind]:
		case o.declaresNone(kind) && !mayBeMissing:
			none = append(none, kind)
		default:
			undeclared = append(undeclared, kind)
		}
	}
	return none, undeclared
}

// emptyKeys returns the keys that an encoded spec needs to say the same as the files: those with an empty list, and those
// without a value. It returns as few keys as possible, because an older node may not know them all.
func (o *outline) emptyKeys(spec *routetable.Spec) (lists, blanks []string) {
	none, undeclared := o.absentKinds(spec)
	hasObjects := len(none)+len(undeclared) < len(routetable.Kinds())
	for _, kind := range undeclared {
		if kind == routetable.KindTeam && len(blanks) > 0 {
			continue // any other list without a value keeps the teams too
		}
		if kind != routetable.KindSetting || hasObjects || len(blanks) == 0 {
			blanks = append(blanks, listKey(kind))
		}
	}
	switch {
	case hasObjects:
		return nil, blanks
	case len(blanks) == 0:
		return []string{"routes"}, nil
	}
	for _, kind := range none {
		// To remove a setting, it is enough to leave out its key.
		if kind != routetable.KindSetting {
			lists = append(lists, listKey(kind))
		}
	}
	return lists, blanks
}

// DeclaresNone reports whether files mean that there are no objects of a kind. An empty list says
// so, and so does a missing key in a file with other objects. But a key without a value
// says nothing, nor does a file without any list: it may come from a template with an empty
// loop. An include says nothing either; only the included files do.
func DeclaresNone(env func(name string) (value string, set bool), kind string, files ...Source) bool {
	o := outlineOf(env, files)
	return o.declaresNone(kind)
}

// Undeclared returns the kinds of which f has no objects, although it does not say that there are none. An edit must
// not delete all objects of these kinds. See DeclaresNone.
func (f *File) Undeclared() (kinds []string) {
	_, kinds = f.outline.absentKinds(f.Spec)
	return kinds
}

// EmptiedError returns the error for an edit that would delete all objects of an undeclared kind.
func EmptiedError(kind string) error {
	key := listKey(kind)
	if kind == routetable.KindSetting {
		key = "routes"
	}
	return fmt.Errorf("this would delete every %s. If that is intended, write an empty list, as in `%s: []`", kind, key)
}

// EncodeForPrune writes spec as a route file for an edit that deletes all other objects. A
// kind that files say nothing about (see DeclaresNone) gets a key without a value, so that its
// objects are not deleted.
func EncodeForPrune(
	env func(name string) (value string, set bool),
	spec *routetable.Spec,
	files ...Source,
) ([]byte, error) {
	doc, err := EncodeYAML(spec)
	if err != nil {
		return nil, err
	}
	doc = bytes.TrimPrefix(doc, []byte(" {}\n")) // no objects
	o := outlineOf(env, files)
	lists, blanks := o.emptyKeys(spec)
	for _, key := range lists {
		doc = fmt.Appendf(doc, "%s: []\n", key)
	}
	for _, key := range blanks {
		doc = fmt.Appendf(doc, "%s:\n", key)
	}
	return doc, nil
}

// EncodeForNode is like EncodeForPrune, but writes compact JSON, which a node reads with a tenth of the memory.
func (f *File) EncodeForNode() ([]byte, error) {
	doc, err := EncodeCompactJSON(f.Spec)
	if err != nil {
		return nil, err
	}
	doc = bytes.TrimSuffix(doc, []byte("}\n"))
	add := func(key, value string) {
		if len(doc) > len("{") {
			doc = append(doc, ',')
		}
		doc = fmt.Appendf(doc, "%q:%s", key, value)
	}
	lists, blanks := f.outline.emptyKeys(f.Spec)
	for _, key := range lists {
		add(key, "[]")
	}
	for _, key := range blanks {
		add(key, "null")
	}
	return append(doc, "}\n"...), nil
}
