package filesync_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/routetable"
	"github.com/meshgw/meshgw/routetable/filesync"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

// fileOf returns a route file with the objects in text. "r=1" is the route r with the body 1. "t:ab" is the tenant t
// with the keys a and b, and "t:ab:pro" also has a plan.
func fileOf(text string) *routefile.File {
	var routes, tenants []string
	for word := range strings.FieldsSeq(text) {
		if name, body, isRoute := strings.Cut(word, "="); isRoute {
			routes = append(routes, fmt.Sprintf("{name: %s, match: [{path: /%[1]s}], respond: {status: 200, body: %q}}", name, body))
			continue
		}
		parts := append(strings.Split(word, ":"), "free")
		var keys []string
		for _, digit := range parts[1] {
			keys = append(keys, strings.Repeat(string(digit), 64))
		}
		tenants = append(tenants, fmt.Sprintf("{name: %s, plan: %s, identify: {api_key_sha256: [%s]}}", parts[0], parts[2], strings.Join(keys, ", ")))
	}
	data := fmt.Appendf(nil, "{routes: [%s], tenants: [%s]}", strings.Join(routes, ", "), strings.Join(tenants, ", "))
	file, err := routefile.Decode(nil, routefile.Source{Name: "/one", Data: data})
	if err != nil {
		panic(err)
	}
	return file
}

// node has a table, a route file and the record of that file.
type node struct {
	t      *testing.T
	table  filesync.Table
	record filesync.Record
	file   filesync.File
	parsed *routefile.File
}

func newNode(t *testing.T) *node {
	t.Helper()
	table := filesync.Table{Store: replica.NewStore("a"), Node: "a", IsUnwatched: func(string) bool { return true }}
	return &node{t: t, table: table}
}

func (n *node) plan() *filesync.Change { return filesync.Plan(n.record, n.file, n.table) }

func (n *node) commit(edit replica.Edit) {
	n.t.Helper()
	p, err := n.table.Store.Prepare(edit)
	if err == nil && !p.NoChange() {
		err = n.table.Store.Commit(p)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

// A step is something that happens to a node before its file is planned.
type step = func(*node)

// write replaces the file. The route p is in the included file /parts/p.
func write(text string) step {
	return func(n *node) {
		n.parsed = fileOf(text)
		path := cmp.Or(n.file.Path, "/one")
		n.file = filesync.File{Path: path, SHA256: text, Files: []string{path}, Objects: filesync.ObjectsOf(n.parsed)}
		n.file.DeclaresNone = func(string, string) bool { return true }
		for i, o := range n.file.Objects {
			n.file.Objects[i].File = path
			if o.ID == "route/p" {
				n.file.Objects[i].File = "/parts/p"
				n.file.Files = append(n.file.Files, "/parts/p")
			}
		}
	}
}

func apply(n *node) {
	c := n.plan()
	part := n.parsed.Part(func(id routetable.ID) bool { return c.Edit.Write[id] })
	n.commit(replica.Edit{Spec: part.Spec, Delete: c.Edit.Remove, Part: true, Source: n.file.Path, Author: filesync.Author(n.file.Path)})
	n.record = c.After
}

func applied(text string) step { return func(n *node) { write(text)(n); apply(n) } }

// edit changes the table by other means than the file.
func edit(text string, deleted ...string) step {
	return func(n *node) { n.commit(replica.Edit{Spec: fileOf(text).Spec, Delete: deleted}) }
}

func unmatched(pattern string) step { return func(n *node) { n.file.Unmatched = []string{pattern} } }

func noEmptyList(n *node)      { n.file.DeclaresNone = func(string, string) bool { return false } }
func join(n *node)             { n.record, _ = filesync.Joined(n.file, n.table) }
func restore(n *node)          { n.record = filesync.Record{Restored: true} }
func earlyRelease(n *node)     { n.record = filesync.Record{Path: n.record.Path, SHA256: n.record.SHA256} }
func otherPath(n *node)        { n.file.Path = "/two" }
func runWithoutFile(n *node)   { n.record = n.record.WithoutFile() }
func watchedElsewhere(n *node) { n.table.IsUnwatched = func(string) bool { return false } }
func unwatched(n *node)        { n.table.IsUnwatched = func(string) bool { return true } }
func wait(n *node)             { n.record = n.plan().Pending(n.table, false) }
func try(n *node)              { n.record = n.plan().Pending(n.table, true) }
func findPromoted(n *node)     { n.record = n.record.WithPromoted(n.table) }

func reorderKeys(n *node) {
	var keys map[string]any
	json.Unmarshal(n.record.Objects[0].Data, &keys)
	n.record.Objects[0].Data, _ = json.MarshalIndent(keys, "", " ")
}

// describe returns the edit and the notes of a change, as words such as "write:r".
func describe(c *filesync.Change) string {
	var words []string
	for id := range c.Edit.Write {
		words = append(words, "write:"+id.Name)
	}
	for _, id := range c.Edit.Remove {
		words = append(words, "delete:"+routetable.ParseID(id).Name)
	}
	notes := map[string][]filesync.Object{"hidden": c.Hidden, "kept": c.Kept, "overruled": c.Overruled, "replaced": c.Replaced}
	for _, e := range c.Spared {
		notes["spared"] = append(notes["spared"], e.Objects...)
	}
	for note, objects := range notes {
		for _, o := range objects {
			words = append(words, note+":"+routetable.ParseID(o.ID).Name)
		}
	}
	slices.Sort(words)
	return strings.Join(words, " ")
}

func TestPlan(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		steps []step
		want  string
	}{
		{"the first file", []step{write("r=1 s=1")}, "write:r write:s"},
		{"no change", []step{applied("r=1")}, ""},
		{"only changes are applied", []step{applied("r=1 s=1 t=1"), write("r=1 s=2 u=1")}, "delete:t write:s write:u"},
		{"other edits stay", []step{applied("r=1 s=1"), edit("r=2 u=1", "route/s")}, ""},
		{"a change replaces another edit", []step{applied("r=1"), edit("r=2"), write("r=3")}, "write:r"},
		{"another encoding is no change", []step{applied("r=1"), reorderKeys}, ""},

		{"a file without a list deletes nothing", []step{applied("r=1"), write(""), noEmptyList}, "kept:r"},
		{"an empty list deletes what was kept", []step{applied("r=1"), write(""), noEmptyList, apply, write("")}, "delete:r"},
		{"an included file is gone", []step{applied("r=1 p=1"), write("r=1"), noEmptyList}, "delete:p"},
		{"its pattern matches nothing", []step{applied("r=1 p=1"), write("r=1"), unmatched("/parts/*")}, "kept:p"},
		{"its pattern still matches nothing", []step{applied("r=1 p=1"), write("r=1"), unmatched("/parts/*"), apply}, "kept:p"},
		{"another pattern never matched", []step{write("r=1 p=1"), unmatched("/more/*"), apply, write("r=1"), unmatched("/more/*")}, "delete:p"},

		{"the table of a mesh wins", []step{edit("r=2 s=1"), write("r=1 s=1 t=1"), join}, "hidden:r hidden:t"},
		{"the next change adds unused names", []step{edit("r=2"), write("r=1 t=1"), join, write("r=1 t=1 u=1")}, "hidden:r write:t write:u"},
		{"a hidden object changes", []step{edit("r=2"), write("r=1"), join, write("r=3")}, "write:r"},
		{"a hidden object deletes nothing", []step{edit("r=2"), write("r=1"), join, write("")}, ""},
		{"unless it was applied by hand", []step{edit("r=2"), write("r=1"), join, edit("r=1"), write("")}, "delete:r"},
		{"a restored backup wins", []step{edit("r=2"), write("r=1 s=1"), restore}, "hidden:r hidden:s"},

		{"another file replaces unchanged objects", []step{applied("r=1 s=1 t=1"), edit("s=2"), otherPath, write("t=1 u=1")}, "delete:r replaced:r write:u"},
		{"not after a run without a file", []step{applied("r=1"), runWithoutFile, otherPath, write("")}, "spared:r"},
		{"not while another node watches the first", []step{applied("r=1"), watchedElsewhere, otherPath, write("")}, "spared:r"},
		{"which is noted once", []step{applied("r=1"), watchedElsewhere, otherPath, applied("")}, ""},
		{"but once no node watches it", []step{applied("r=1"), watchedElsewhere, otherPath, applied(""), unwatched}, "delete:r replaced:r"},

		{"a waiting change is planned again", []step{applied("t:ab"), write("t:ab:pro"), wait}, "write:t"},
		{"unless it gives back a revoked key", []step{applied("t:ab"), write("r=1 t:ab:pro"), wait, edit("t:b")}, "overruled:t write:r"},
		{"or a removed tenant", []step{applied("t:ab"), write("t:ab:pro"), wait, edit("", "tenant/t")}, "overruled:t"},
		{"the file takes back a waiting change", []step{applied("t:ab"), write("t:b:pro"), wait, write("t:ab")}, ""},
		{"or the part that was applied ahead", []step{applied("t:ab"), write("t:b:pro"), edit("t:b"), wait, write("t:ab")}, "write:t"},
		{"or a change on trial", []step{applied("r=1 s=1"), write("r=2"), try, findPromoted, write("r=1 s=1")}, ""},
		{"or a promoted change", []step{applied("r=1 s=1"), write("r=2"), try, edit("r=2", "route/s"), findPromoted, write("r=1 s=1")}, "write:r write:s"},

		{"a record without objects", []step{applied("r=1"), edit("r=2"), earlyRelease}, ""},
		{"and a changed file", []step{applied("r=1 s=1 t=1"), edit("r=2"), earlyRelease, write("r=1 t=2")}, "delete:s write:t"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			n := newNode(t)
			for _, step := range tt.steps {
				step(n)
			}
			before, _ := json.Marshal([]any{n.record, n.file.Objects})
			if got := describe(n.plan()); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			if after, _ := json.Marshal([]any{n.record, n.file.Objects}); string(after) != string(before) {
				t.Errorf("Plan has changed its arguments from\n%s to\n%s", before, after)
			}
			apply(n)
			if again := n.plan().Edit; len(again.Write)+len(again.Remove) > 0 {
				t.Errorf("after the change was applied, the next edit is %v", again)
			}
		})
	}
}

func TestARecordKeepsItsFormat(t *testing.T) {
	t.Parallel()
	const (
		object = `{"id":"route/r","file":"/one","data":{"name":"r"},"hidden":true,"awaits":["/parts/*"]}`
		stored = `{"path":"/one","sha256":"00","files":["/one"],"objects":[` + object + `],"unmatched":["/parts/*"],` +
			`"tried":{"write":[` + object + `],"remove":["route/s"]},"waiting":[{"in_file":` + object + `,"in_table":{}}],` +
			`"alone":"2@a","restored":true,"released":true,"earlier":[{"path":"/two","objects":[` + object + `],"released":true}]}`
	)
	var record filesync.Record
	if err := json.Unmarshal([]byte(stored), &record); err != nil {
		t.Fatal(err)
	}
	record.Tried.IsRecent = true
	if got, err := json.Marshal(record); err != nil || string(got) != stored {
		t.Errorf("got %s, %v\nwant %s", got, err, stored)
	}
}
