package combinations

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/test/repo"
)

func TestEveryKeyAndFeatureHasAnEntry(t *testing.T) {
	used := usedByEntries()
	exempt := exemptions()
	all := slices.Concat(keysOf[routetable.Route]("route."), keysOf[routetable.Auth]("auth."), keysOf[routetable.Upstream]("upstream."), featureNames(t))
	for _, name := range all {
		switch {
		case !used[name] && exempt[name] == "":
			t.Errorf("no entry uses %s: add an entry to catalogue_test.go", name)
		case used[name] && exempt[name] != "":
			t.Errorf("an entry uses %s: remove its exemption", name)
		}
	}
	for name := range exempt {
		if !slices.Contains(all, name) {
			t.Errorf("%s does not exist: remove its exemption", name)
		}
	}
}

// optionsFile lists the nested keys that no entry uses, because only the tests of their own feature cover them.
const optionsFile = "testdata/options.txt"

func TestEveryNestedKeyHasAnEntryOrIsListed(t *testing.T) {
	unused := map[string]bool{}
	addNestedKeys(unused, "route", reflect.TypeFor[routetable.Route]())
	addNestedKeys(unused, "upstream", reflect.TypeFor[routetable.Upstream]())
	maps.DeleteFunc(unused, func(key string, _ bool) bool { return strings.Count(key, ".") == 1 }) // not nested
	for _, e := range append(catalogue(), &entry{Route: baseRoute, Upstream: baseUpstream}) {
		deleteUsedKeys(unused, "route", parse(e.Route))
		deleteUsedKeys(unused, "upstream", parse(e.Upstream))
	}
	file, err := os.ReadFile(optionsFile)
	if err != nil {
		t.Fatal(err)
	}
	for key := range strings.FieldsSeq(string(file)) {
		if !unused[key] {
			t.Errorf("%s has an entry or does not exist: remove it from %s", key, optionsFile)
		}
		delete(unused, key)
	}
	for _, key := range slices.Sorted(maps.Keys(unused)) {
		t.Errorf("no entry uses %s: add an entry to catalogue_test.go, or list the key in %s if it cannot affect other features", key, optionsFile)
	}
}

// addNestedKeys adds the keys of a block, and of all blocks in it.
func addNestedKeys(keys map[string]bool, at string, block reflect.Type) {
	for block.Kind() == reflect.Pointer || block.Kind() == reflect.Slice || block.Kind() == reflect.Map {
		block = block.Elem()
	}
	if block.Kind() != reflect.Struct {
		return
	}
	for field := range block.Fields() {
		switch key, _, _ := strings.Cut(field.Tag.Get("json"), ","); {
		case key == "" && field.Anonymous:
			addNestedKeys(keys, at, field.Type)
		case key != "" && key != "-":
			keys[at+"."+key] = true
			addNestedKeys(keys, at+"."+key, field.Type)
		}
	}
}

// deleteUsedKeys deletes the keys that occur in a fragment of the catalogue.
func deleteUsedKeys(keys map[string]bool, at string, fragment any) {
	delete(keys, at)
	switch fragment := fragment.(type) {
	case object:
		for key, value := range fragment {
			deleteUsedKeys(keys, at+"."+key, value)
		}
	case []any:
		for _, element := range fragment {
			deleteUsedKeys(keys, at, element)
		}
	}
}

// usedByEntries returns the keys and features that the combinations use.
func usedByEntries() map[string]bool {
	used := map[string]bool{"route.satisfy": true} // see variants
	note := func(prefix string, o object) {
		for key := range maps.Keys(o) {
			used[prefix+key] = true
		}
	}
	for _, e := range append(catalogue(), &entry{Route: baseRoute, Upstream: baseUpstream}) {
		route := parse(e.Route)
		note("route.", route)
		note("route.", parse(e.Others))
		note("upstream.", parse(e.Upstream))
		methods, _ := route["auth"].([]any)
		for _, method := range methods {
			note("auth.", method.(object))
		}
		used["feature."+e.Feature] = true
	}
	return used
}

func keysOf[T any](prefix string) (keys []string) {
	for field := range reflect.TypeFor[T]().Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		keys = append(keys, prefix+key)
	}
	return keys
}

// featureNames reads the names of all features from their sources, because listFeatures in package node is not exported.
func featureNames(t *testing.T) (names []string) {
	t.Helper()
	declaration := regexp.MustCompile(`\w+\.Feature\{\s*Name:\s*"([^"]+)"`)
	for _, dir := range repo.Glob(t, "dataplane/feature/*") {
		files, _ := filepath.Glob(filepath.Join(dir, "*.go")) // the pattern is valid
		name := filepath.Base(dir)
		for _, file := range files {
			source, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if found := declaration.FindSubmatch(source); found != nil && !strings.HasSuffix(file, "_test.go") {
				name = string(found[1])
			}
		}
		if len(files) > 0 {
			names = append(names, "feature."+name)
		}
	}
	return names
}
