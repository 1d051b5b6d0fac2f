package routes

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

const (
	withCatchAll   = "routes:\n- {name: old, hosts: [old.test, _], respond: {status: 200}}\n"
	catchAllAdvice = "leave hosts out"
)

func TestTheCatchAllOfNginxIsRefused(t *testing.T) {
	t.Parallel()
	for _, doc := range []string{
		withCatchAll,
		`routes: {name: a, hosts: _, respond: {status: 200}}`,
		`{defaults: {route: {hosts: [a.test, _]}}, routes: {name: a, respond: {status: 200}}}`,
		`listeners: {name: a, address: ":8000", hosts: _}`,
	} {
		for _, source := range []string{"", "cluster"} {
			_, err := openIn(t, "", fakeNode{}).Apply(t.Context(), []byte(doc), api.ApplyOptions{Source: source})
			if !strings.Contains(mistakesOf(err), catchAllAdvice) {
				t.Errorf("%s from the source %q got %v", doc, source, err)
			}
		}
		file, err := routefile.Decode(nil, routefile.Source{Data: []byte(doc)})
		if err != nil {
			t.Fatal(err)
		}
		if err := file.Validate().Err(); err == nil || !strings.Contains(err.Error(), catchAllAdvice) {
			t.Errorf("offline, %s got %v", doc, err)
		}
	}
}

func TestAStoredCatchAllOfNginxBlocksNoOtherChange(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(withCatchAll)})
	if err != nil {
		t.Fatalf("programs cannot read a table with that host: %v", err)
	}
	store := func() (*replica.PreparedEdit, error) { return r.store.Prepare(replica.Edit{Spec: file.Spec}) }
	if _, err := r.commitEdit(store, false); err != nil {
		t.Fatal(err)
	}
	mustApply(t, r, []byte(withCatchAll+"- {name: new, hosts: new.test, respond: {status: 200}}\n"), api.ApplyOptions{})
	_, err = r.Apply(t.Context(), []byte(strings.Replace(withCatchAll, "200", "204", 1)), api.ApplyOptions{})
	if !strings.Contains(mistakesOf(err), catchAllAdvice) {
		t.Errorf("an edit of the route got %v", err)
	}
}
