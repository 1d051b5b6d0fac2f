package routes

import (
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
)

const (
	guardedAdmin = "routes:\n- {name: admin, match: [{path_prefix: /admin}], allow: [10.0.0.0/8], respond: {status: 200}}\n"
	openShop     = "- {name: shop, hosts: [shop.test], respond: {status: 200}}\n"
)

func TestAnEditThatOpensAGuardIsRefusedOnEveryPath(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	mustApply(t, r, []byte(guardedAdmin), api.ApplyOptions{})
	doc := []byte(guardedAdmin + openShop)
	errs := map[string]error{}
	_, errs["apply"] = r.Apply(t.Context(), doc, api.ApplyOptions{})
	_, errs["diff"] = r.Apply(t.Context(), doc, api.ApplyOptions{DryRun: true})
	_, errs["checked apply"] = r.ApplyChecked(t.Context(), doc, api.ApplyOptions{}, func([]byte) error { return nil })
	_, errs["validate"] = r.Review(doc, api.ApplyOptions{})
	_, _, errs["canary"] = r.TrialChanges(doc, api.ApplyOptions{})
	for path, err := range errs {
		if got := mistakesOf(err); !strings.Contains(got, `add exempt_from: [admin] to "shop"`) {
			t.Errorf("%s got %v with %q, want the error bypassed", path, err, got)
		}
	}
	if got := servedRoutes(r); got != "admin" {
		t.Errorf("the node serves %q, want only admin", got)
	}
	mustApply(t, r, []byte(strings.Replace(string(doc), "name: shop,", "name: shop, exempt_from: [admin],", 1)), api.ApplyOptions{})
}

// mixedMesh has a member of the previous release.
type mixedMesh struct{ unstarted }

func (mixedMesh) OlderNodes() []string { return []string{"old"} }

func TestARefusalInAMixedMeshSaysToFinishTheUpgrade(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	r.mesh = mixedMesh{}
	_, err := r.Review([]byte(guardedAdmin+openShop), api.ApplyOptions{})
	if got := mistakesOf(err); !strings.Contains(got, "finish the upgrade of old") {
		t.Errorf("got %q", got)
	}
}

func TestAnOpenGuardInTheTableBlocksNoOtherChange(t *testing.T) {
	t.Parallel()
	r := openIn(t, "", fakeNode{})
	doc := []byte(guardedAdmin + openShop)
	if applied := mustApply(t, r, doc, api.ApplyOptions{Source: "cluster"}); !hasWarning(applied, `route "shop" serves /admin`) {
		t.Errorf("the controller got the warnings %v", applied.Warnings)
	}
	const other = "- {name: other, hosts: [other.test], match: [{path: /other}], respond: {status: 200}}\n"
	mustApply(t, r, []byte(guardedAdmin+openShop+other), api.ApplyOptions{})
	if warnings, err := r.Review(doc, api.ApplyOptions{}); err != nil || len(warnings) == 0 {
		t.Errorf("the unchanged routes got %v and the error %v, want a warning", warnings, err)
	}
}

func TestAWatchedFileThatOpensAGuardIsNotServed(t *testing.T) {
	t.Parallel()
	n := newFileNode(t, "r=one")
	n.write(guardedAdmin + openShop)
	n.start()
	n.expect("r=one")
}
