package routes

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/replica"
)

func fromFile(file, name, body string) sourceObject {
	data, err := json.Marshal(routetable.Route{Name: name, Respond: &routetable.Respond{Status: 200, Body: body}})
	if err != nil {
		panic(err)
	}
	return sourceObject{ID: "route/" + name, File: file, Data: data}
}

func TestOnlyWhatChangedInAFileIsAnEdit(t *testing.T) {
	t.Parallel()
	one := func(name, body string) sourceObject { return fromFile("/one", name, body) }
	part := func(name string) sourceObject { return fromFile("/parts/a", name, "1") }
	hidden := one("h", "1")
	hidden.Hidden = true
	before := appliedSource{
		Unmatched: []string{"/more/*"},
		Path:      "/one", Files: []string{"/one", "/parts/a"},
		Objects: []sourceObject{one("same", "1"), one("other", "1"), one("gone", "1"), part("part")},
	}
	all := []sourceObject{one("same", "1"), one("other", "1"), one("gone", "1"), part("part")}
	yes := func(string, string) bool { return true }
	for name, tt := range map[string]struct {
		before []sourceObject // besides
		now    fileState
		trace  replica.Trace
		write  []string
		remove []string
		kept   int
	}{
		"nothing":                              {now: fileState{objects: all, read: before.Files}},
		"an object":                            {now: fileState{objects: []sourceObject{one("same", "1"), one("other", "2"), part("part"), one("new", "1")}, read: before.Files, omits: yes}, write: []string{"new", "other"}, remove: []string{"gone"}},
		"an emptied file":                      {now: fileState{read: []string{"/one"}, omits: func(string, string) bool { return false }}, remove: []string{"part"}, kept: 3},
		"a file gone from its directory":       {now: fileState{objects: all[:3], read: []string{"/one", "/parts/b"}}, remove: []string{"part"}},
		"a directory that is away":             {now: fileState{objects: all[:3], read: []string{"/one"}, nothing: []string{"/parts/*"}}, kept: 1},
		"a mistyped pattern":                   {now: fileState{objects: all[:3], read: []string{"/one"}, nothing: []string{"/prats/*"}}, kept: 1},
		"another directory was always empty":   {now: fileState{objects: all[:3], read: []string{"/one"}, nothing: []string{"/more/*"}}, remove: []string{"part"}},
		"hidden, the file is the same":         {before: []sourceObject{hidden}, now: fileState{objects: append(all, one("h", "1")), read: before.Files}},
		"hidden, the file has changed":         {before: []sourceObject{hidden}, now: fileState{objects: append(all, one("h", "1")), read: before.Files, changed: true}, write: []string{"h"}},
		"hidden by an object of the same name": {before: []sourceObject{hidden}, now: fileState{objects: append(all, one("h", "1")), read: before.Files, changed: true}, trace: replica.Trace{There: true}},
		"hidden, and gone from the file":       {before: []sourceObject{hidden}, now: fileState{objects: all, read: before.Files, changed: true, omits: yes}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			was := before
			was.Objects = slices.Concat(before.Objects, tt.before)
			c := diffSource(was, tt.now, func(routetable.ID, []byte) replica.Trace { return tt.trace })
			var write []string
			for _, id := range slices.SortedFunc(maps.Keys(c.write), routetable.ID.Compare) {
				write = append(write, id.Name)
			}
			var remove []string
			for _, id := range c.remove {
				remove = append(remove, routetable.ParseID(id).Name)
			}
			if got, want := fmt.Sprint(write, remove, len(c.kept)), fmt.Sprint(tt.write, tt.remove, tt.kept); got != want {
				t.Errorf("writes, deletes and keeps %s, want %s", got, want)
			}
		})
	}
}

func TestTheSameObjectWrittenOtherwiseIsNoChange(t *testing.T) {
	t.Parallel()
	a, b := []byte(`{"name":"r","respond":{"status":200}}`), []byte(`{"respond": {"status": 200}, "name": "r"}`)
	if !sameObject(routetable.KindRoute, a, b) {
		t.Error("another order of the same is taken for a change")
	}
	if sameObject(routetable.KindRoute, a, []byte(`{"name":"r","respond":{"status":204}}`)) || sameObject("newer", a, b) {
		t.Error("a change is taken for the same")
	}
}
