package routes

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/routetable/replica"
	"github.com/meshgw/meshgw/routetable/routefile"
)

func TestAWaitingChangeOfAWatchedFileGivesNothingBack(t *testing.T) {
	t.Parallel()
	for loss, settings := range losses {
		n, replace := watchedWithTrial(t, release("one", firstSettings))
		first := acmeOf(n.Routes)
		replace(release("two", firstSettings+", plan: pro"))
		mustApply(t, n.Routes, []byte("trial: {share: 5%}\n"+release("one", settings)), pruning)
		n.start()
		var tried []string
		n.fake.try = func(p *Proposal, _ []byte, _ string) error {
			for _, c := range p.Changes {
				tried = append(tried, c.Name)
			}
			return ErrOnTrial
		}
		err := n.file.applyIfChanged()
		if got := first.LossIn(acmeOf(n.Routes)); err != nil || got != loss || fmt.Sprint(tried) != "[api]" {
			t.Errorf("after acme %s: acme %q, the trial has %v, and the error is %v", loss, got, tried, err)
		}
	}
}

func TestAChangeThatIsOverruledDuringALookIsNotTried(t *testing.T) {
	t.Parallel()
	n, replace := watchedWithTrial(t, release("one", firstSettings))
	content := release("two", firstSettings+", plan: pro")
	replace(content)
	file, err := routefile.Decode(nil, routefile.Source{Data: []byte(content)})
	if err != nil {
		t.Fatal(err)
	}
	mustApply(t, n.Routes, []byte(release("one", "cell: c1, "+identifiedBy("b"))), api.ApplyOptions{})
	if err := n.file.check(file, "", replica.Edit{Part: true}); !errors.Is(err, replica.ErrStale) {
		t.Errorf("got %v, want a stale edit", err)
	}
}

func TestAWatchedFileTakesAwayWhileItsOtherChangesWaitForANode(t *testing.T) {
	t.Parallel()
	for loss, settings := range losses {
		r := openIn(t, release("one", firstSettings), fakeNode{obstacle: func([]byte) error { return errors.New("too old") }})
		look := func(content string) error {
			if err := os.WriteFile(r.file.path, []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			return r.file.applyIfChanged()
		}
		if err := look(release("one", firstSettings)); err != nil {
			t.Fatal(err)
		}
		first := acmeOf(r)
		err := look(release("two", settings))
		if got := first.LossIn(acmeOf(r)); got != loss || bodyOf(r) != "one" || pendingCode(err) != api.PendingAwaitsNodes {
			t.Errorf("after acme %s: acme %q, the body is %s, and the error is %v", loss, got, bodyOf(r), err)
		}
	}
}

func TestAWatchedFileCanTakeBackTheKeysOfARefusedMove(t *testing.T) {
	t.Parallel()
	file := func(cell, keys, cells string) string {
		return fmt.Sprintf(`
upstreams: [{name: u, endpoints: ["http://127.0.0.1:1"]}]
tenants: [{name: acme, plan: pro, cell: %s, %s}]
routes: [{name: api, auth: {api_key: {}}, plans: [pro], cell_upstreams: {%s}}]`, cell, identifiedBy(keys), cells)
	}
	n, replace := watchedWithTrial(t, file("c1", "a", "c1: u"))
	first := acmeOf(n.Routes)
	replace(file("c2", "b", "c1: u, c2: u"))
	replace(file("c1", "a", "c1: u"))
	if now := acmeOf(n.Routes); !first.HasAccessOf(now) {
		t.Errorf("acme has the cell %s and the keys %v", now.Cell, now.Keys())
	}
}

func TestAWatchedFileRemovesATenantThatWasAppliedByHand(t *testing.T) {
	t.Parallel()
	content := release("one", identifiedBy("b"))
	r := openIn(t, content, fakeNode{})
	mustApply(t, r, []byte(release("one", identifiedBy("a"))), pruning)
	r.file.acceptMeshTable()
	mustApply(t, r, []byte(content), api.ApplyOptions{})
	if err := os.WriteFile(r.file.path, []byte(release("one", "")), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := r.file.applyIfChanged(); err != nil || acmeOf(r) != nil {
		t.Errorf("acme is %+v, and the error is %v", acmeOf(r), err)
	}
}

func TestAPlanThatChangedWhileTheNodeWasAloneIsRepeatedUnlessThatRevivesAKey(t *testing.T) {
	t.Parallel()
	for meshKeys, wantPlan := range map[string]string{"ab": "free", "b": "pro"} {
		n := &fileNode{t: t, dir: t.TempDir()}
		n.write(release("one", "plan: pro, "+identifiedBy("ab")))
		n.start()
		mesh := openIn(t, "", fakeNode{})
		if err := mesh.store.Restore(n.store.Snapshot()); err != nil {
			t.Fatal(err)
		}
		mustApply(t, mesh, []byte(fileOf("other=one")), api.ApplyOptions{})
		mustApply(t, mesh, []byte(release("one", "plan: pro, priority: low, "+identifiedBy(meshKeys))), api.ApplyOptions{})

		cfg := testConfig(n.file.path)
		cfg.Node = "b"
		n.startWith(cfg)
		n.fake.synced = func() bool { return false }
		n.write(release("one", "plan: free, "+identifiedBy("ab")))
		if err := n.file.applyIfChanged(); err != nil {
			t.Fatal(err)
		}
		delta, err := mesh.store.Delta(n.store.Digest())
		if err == nil {
			err = n.store.Merge(delta)
		}
		n.serve()
		if err != nil || acmeOf(n.Routes).Plan != "pro" {
			t.Fatalf("the change has not lost: the conflicts are %+v, and the error is %v", n.store.Conflicts(), err)
		}
		n.file.reapplyLost()
		err = n.file.applyIfChanged()
		now := acmeOf(n.Routes)
		if err != nil || now.Plan != wantPlan || now.Keys()[strings.Repeat("a", 64)] != (meshKeys == "ab") {
			t.Errorf("the mesh has %s: got the plan %s, the keys %v and the error %v", meshKeys, now.Plan, now.Keys(), err)
		}
	}
}
