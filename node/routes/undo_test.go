package routes

import (
	"errors"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

func TestAnUndoTakesBackOneVersionAndKeepsTheOthers(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	apply := func(text string) {
		t.Helper()
		if _, err := r.Apply(t.Context(), []byte(text), api.ApplyOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	bodies := func() string {
		var all []string
		for _, rule := range r.Table().CompiledRoutes() {
			all = append(all, rule.Name+"="+string(rule.Respond.Body))
		}
		return strings.Join(all, " ")
	}
	apply("routes: [{name: a, match: [{path: /a}], respond: {status: 200, body: one}}]")
	apply("routes: [{name: a, match: [{path: /a}], respond: {status: 200, body: two}}, {name: b, match: [{path: /b}], respond: {status: 200, body: new}}]")
	apply("routes: [{name: c, match: [{path: /c}], respond: {status: 200, body: later}}]")

	dry, err := r.Undo(t.Context(), "2", api.ApplyOptions{DryRun: true})
	if err != nil || len(dry.Changes) != 2 || r.Table().Version() != 3 {
		t.Errorf("a dry run: %+v, %v, version %d", dry.Changes, err, r.Table().Version())
	}
	if _, err := r.Undo(t.Context(), "2", api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := bodies(); got != "a=one c=later" {
		t.Errorf("after the undo of 2: %s", got)
	}
	if again, err := r.Undo(t.Context(), "2", api.ApplyOptions{}); err != nil || len(again.Changes) > 0 {
		t.Errorf("once more: %+v, %v", again.Changes, err)
	}
	if _, err := r.Undo(t.Context(), "4", api.ApplyOptions{}); err != nil || bodies() != "a=two b=new c=later" {
		t.Errorf("the undo of the undo: %s, %v", bodies(), err)
	}

	apply("routes: [{name: c, match: [{path: /c}], respond: {status: 200, body: again}}]")
	_, err = r.Undo(t.Context(), "3", api.ApplyOptions{})
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != 409 || !strings.Contains(p.Detail, "route/c") {
		t.Errorf("the undo of what was changed since: %v", err)
	}
	if _, err := r.Undo(t.Context(), "77", api.ApplyOptions{}); err == nil {
		t.Error("a version that never was is undone")
	}
}
