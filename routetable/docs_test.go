package routetable_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/internal/text/values"
	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/routefile"
	"github.com/meshgw/meshgw/test/docpage"
	"github.com/meshgw/meshgw/test/repo"
)

const examplesDir = "testdata/examples/"

// A block is a map in a route file. It has a section in the reference, on the page of its top-level key.
type block struct {
	path    []string // the keys that lead to it, such as upstreams, balance, sticky
	typ     reflect.Type
	aliases []string // other places on the same page that take the same keys
}

func (b *block) title() string { return strings.Join(b.path[min(1, len(b.path)-1):], ".") }

func (b *block) anchor() string { return "#" + strings.ReplaceAll(b.title(), ".", "") }

func (b *block) exampleFile() string { return examplesDir + strings.Join(b.path, ".") + ".yaml" }

// sameAs returns the section of a block whose keys are described on the page of the block first.
func (b *block) sameAs(first *block) string {
	places := joinWith(append([]string{"`" + b.title() + "`"}, b.aliases...), "and")
	const format = "The keys of %s are the same as [in `%s`](%[2]s.md%s).\n\n"
	return fmt.Sprintf(format, places, first.path[0], first.anchor())
}

func keyOf(f reflect.StructField) string {
	key, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return key
}

// blocksOf returns the blocks below a top-level key, each followed by the blocks inside it. A type that
// occurs in several places is described at the place with the shortest path.
func blocksOf(top reflect.StructField) []*block {
	_, typ := valueType(top.Type)
	all := []*block{{path: []string{keyOf(top)}, typ: typ}}
	children := map[*block][]*block{}
	for i := 0; i < len(all); i++ {
		if all[i].typ == reflect.TypeFor[routetable.Auth]() && keyOf(top) != "routes" {
			continue // the page of routes describes the methods
		}
		for _, f := range orderedFields(all[i].typ) {
			_, inner := valueType(f.Type)
			if inner == nil {
				continue
			}
			b := &block{path: append(slices.Clone(all[i].path), keyOf(f)), typ: inner}
			if inner == reflect.TypeFor[routetable.StatusHeaders]() { // the other header changes reject this block
				b.path = []string{"routes", "response_headers", keyOf(f)}
			}
			if first := blockOfType(all, inner); first != nil {
				first.aliases = append(first.aliases, "`"+b.title()+"`")
			} else {
				all, children[all[i]] = append(all, b), append(children[all[i]], b)
			}
		}
	}
	ordered := []*block{all[0]}
	for i := 0; i < len(ordered); i++ {
		ordered = slices.Insert(ordered, i+1, children[ordered[i]]...)
	}
	return ordered
}

func blockOfType(blocks []*block, typ reflect.Type) *block {
	if i := slices.IndexFunc(blocks, func(b *block) bool { return b.typ == typ }); i >= 0 {
		return blocks[i]
	}
	return nil
}

func allBlocks() (all []*block) {
	for top := range reflect.TypeFor[routetable.Spec]().Fields() {
		all = append(all, blocksOf(top)...)
	}
	return all
}

// valueType names the type of a key's value. inner is the type of the block in it, if there is one.
func valueType(t reflect.Type) (name string, inner reflect.Type) {
	switch t {
	case reflect.TypeFor[routetable.Duration](), reflect.TypeFor[values.Duration]():
		return "duration", nil
	case reflect.TypeFor[routetable.Bytes](), reflect.TypeFor[values.Bytes]():
		return "size", nil
	case reflect.TypeFor[routetable.Rate]():
		return "rate", nil
	case reflect.TypeFor[routetable.Share]():
		return "percentage", nil
	}
	switch t.Kind() {
	case reflect.Pointer:
		return valueType(t.Elem())
	case reflect.Slice:
		name, inner = valueType(t.Elem())
		return "list of " + plural(name), inner
	case reflect.Map:
		name, inner = valueType(t.Elem())
		return "map of " + plural(name), inner
	case reflect.Struct:
		if t.NumField() == 0 {
			return "empty block", nil
		}
		return "block", t
	case reflect.String:
		return "string", nil
	case reflect.Bool:
		return "boolean", nil
	case reflect.Float64:
		return "number", nil
	}
	return "integer", nil
}

func plural(name string) string {
	if first, rest, found := strings.Cut(name, " of "); found {
		return first + "s of " + rest
	}
	return name + "s"
}

// splitComment takes the closing sentences "Allowed: ..." and "Default: ..." off the comment of a key.
func splitComment(comment string) (description, allowed, byDefault string) {
	description, byDefault, _ = strings.Cut(comment, " Default: ")
	description, allowed, _ = strings.Cut(description, " Allowed: ")
	return description, strings.TrimSuffix(allowed, "."), strings.TrimSuffix(byDefault, ".")
}

// keywordsOf lists the keywords of a key as a phrase. It returns "" if the key takes other values.
func keywordsOf(typ reflect.Type, key string) string {
	var all []string
	for _, word := range words()[typ.Name()+"."+key] {
		if text := fmt.Sprintf("`%v`", word); !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return joinWith(all, "or")
}

func joinWith(all []string, conjunction string) string {
	if len(all) < 2 {
		return strings.Join(all, "")
	}
	return strings.Join(all[:len(all)-1], ", ") + " " + conjunction + " " + all[len(all)-1]
}

// keyTable returns the table of some fields of typ. link returns the address of a block's section.
func keyTable(typ reflect.Type, fields []reflect.StructField, comments map[string]string, link func(key string, inner reflect.Type) string) string {
	var b strings.Builder
	b.WriteString("| Key | Type and values | Default | Description |\n| --- | --- | --- | --- |\n")
	for _, f := range fields {
		key := "`" + keyOf(f) + "`"
		kind, inner := valueType(f.Type)
		if inner != nil {
			key = "[" + key + "](" + link(keyOf(f), inner) + ")"
		}
		description, allowed, byDefault := splitComment(comments[typ.Name()+"."+f.Name])
		allowed = cmp.Or(allowed, keywordsOf(typ, keyOf(f)))
		if allowed != "" {
			kind += ": " + allowed
		}
		switch isRequired := f.Tag.Get("json") == keyOf(f); {
		case isRequired && f.Tag.Get("or") != "":
			byDefault = "**required** without `" + strings.ReplaceAll(f.Tag.Get("or"), ",", "` or `") + "`"
		case isRequired:
			byDefault = "**required**"
		case f.Type.Kind() == reflect.Bool:
			byDefault = "`false`"
		}
		for _, cell := range []string{key, kind, byDefault, description} {
			fmt.Fprintf(&b, "| %s ", strings.ReplaceAll(cell, "|", `\|`))
		}
		b.WriteString("|\n")
	}
	return b.String()
}

func readExample(t *testing.T, b *block) []byte {
	t.Helper()
	example, err := os.ReadFile(b.exampleFile())
	if err != nil {
		t.Fatalf("the block %s has no example. Write a short, complete route file that uses the block, save it as routetable/%s, "+
			"and run: go generate ./test/docpage (%v)", strings.Join(b.path, "."), b.exampleFile(), err)
	}
	return example
}

// sections returns the generated part of the page of one top-level key.
func sections(t *testing.T, blocks []*block, comments map[string]string) string {
	t.Helper()
	link := func(_ string, inner reflect.Type) string { return blockOfType(blocks, inner).anchor() }
	var page strings.Builder
	all := allBlocks()
	introduce := func(b *block) {
		page.WriteString(comments[b.typ.Name()])
		if len(b.aliases) > 0 {
			fmt.Fprintf(&page, "\n\nThe same keys apply to %s.", joinWith(b.aliases, "and"))
		}
		fmt.Fprintf(&page, "\n\n```yaml\n%s```\n\n", readExample(t, b))
	}
	// describe writes the table of some top-level fields, and then the blocks below these fields.
	describe := func(fields []reflect.StructField, extraDepth int) {
		fmt.Fprintf(&page, "%s\n", keyTable(blocks[0].typ, fields, comments, link))
		for _, b := range blocks[1:] {
			if slices.ContainsFunc(fields, func(f reflect.StructField) bool { return keyOf(f) == b.path[1] }) {
				fmt.Fprintf(&page, "%s `%s`\n\n", strings.Repeat("#", len(b.path)+extraDepth), b.title())
				if first := blockOfType(all, b.typ); first.path[0] != b.path[0] { // an earlier page describes it
					fmt.Fprintf(&page, "%s```yaml\n%s```\n\n", b.sameAs(first), readExample(t, b))
					continue
				}
				introduce(b)
				fmt.Fprintf(&page, "%s\n", keyTable(b.typ, orderedFields(b.typ), comments, link))
			}
		}
	}
	introduce(blocks[0])
	groups := subjects()[blocks[0].typ.Name()]
	if groups == nil {
		describe(orderedFields(blocks[0].typ), 0)
	}
	for _, s := range groups {
		fmt.Fprintf(&page, "## %s\n\n", s.title)
		describe(s.fieldsIn(blocks[0].typ), 1)
	}
	return page.String()
}

func TestTheReferenceHasEveryKeyOfARouteFile(t *testing.T) {
	t.Parallel()
	comments, spec := specComments(t), reflect.TypeFor[routetable.Spec]()
	pages := map[string]string{"route-file": keyTable(spec, orderedFields(spec), comments, func(key string, _ reflect.Type) string { return key + ".md" })}
	for top := range spec.Fields() {
		pages[keyOf(top)] = sections(t, blocksOf(top), comments)
	}
	for name, content := range pages {
		if err := docpage.Check(filepath.Join(repo.Path(t, "docs/reference"), name+".md"), "keys", content, *update); os.IsNotExist(err) {
			t.Errorf("the top-level key %[1]s has no page. Copy docs/reference/access.md to docs/reference/%[1]s.md, change its title and "+
				"introduction, and run: go generate ./test/docpage", name)
		} else if err != nil {
			t.Error(err)
		}
	}
}

func TestTheReferenceDescribesEveryKey(t *testing.T) {
	t.Parallel()
	comments := specComments(t)
	for _, b := range allBlocks() {
		for f := range b.typ.Fields() {
			if name := b.typ.Name() + "." + f.Name; comments[name] == "" {
				t.Errorf("%s has no comment. Users read that comment in the reference and in their editors.", name)
			}
		}
	}
}

// decodeExample returns the example of a block, and the first place in it that has the block.
func decodeExample(t *testing.T, b *block) (*routefile.File, reflect.Value) {
	t.Helper()
	noVariables := func(string) (string, bool) { return "", false }
	file, err := routefile.Decode(noVariables, routefile.Source{Name: b.exampleFile(), Data: readExample(t, b)})
	if err != nil {
		t.Fatal(err)
	}
	found := find(reflect.ValueOf(file.Spec), b.path)
	if !found.IsValid() {
		t.Fatalf("%s does not use the block %s", b.exampleFile(), b.title())
	}
	return file, found
}

// find returns the first block at path below v, or the zero Value.
func find(v reflect.Value, path []string) reflect.Value {
	switch v.Kind() {
	case reflect.Pointer:
		return find(v.Elem(), path)
	case reflect.Slice, reflect.Map:
		for _, element := range v.Seq2() {
			if found := find(element, path); found.IsValid() {
				return found
			}
		}
	case reflect.Struct:
		if len(path) == 0 {
			return v
		}
		for f, value := range v.Fields() {
			if keyOf(f) == path[0] {
				return find(value, path[1:])
			}
		}
	}
	return reflect.Value{}
}

func TestTheReferenceHasAValidExampleOfEveryBlock(t *testing.T) {
	t.Parallel()
	unused, err := filepath.Glob(examplesDir + "*")
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range allBlocks() {
		file, _ := decodeExample(t, b)
		if problems := file.Validate(); len(problems) > 0 {
			t.Error(problems)
		}
		unused = slices.DeleteFunc(unused, func(name string) bool { return filepath.ToSlash(name) == b.exampleFile() })
	}
	if len(unused) > 0 {
		t.Errorf("these examples belong to no block, so rename or delete them: %v", unused)
	}
}
