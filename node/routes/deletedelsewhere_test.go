package routes

import (
	"strings"
	"testing"
	"time"
)

func TestAnObjectThatMovedBetweenRouteFilesInTheWrongOrderIsToldOf(t *testing.T) {
	t.Parallel()
	b := &fileNode{t: t, dir: t.TempDir()}
	cfgOfB := testConfig(b.dir + "/routes.yaml")
	cfgOfB.Node = "b"
	b.write(fileOf("r=one", "s=one"))
	b.startWith(cfgOfB)
	a := newFileNode(t, "t=one")
	sync := func(from, to *fileNode) {
		t.Helper()
		delta, err := from.store.Delta(to.store.Digest())
		if err == nil {
			err = to.store.Merge(delta)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	sync(b, a)
	for _, step := range []struct {
		what string
		do   func()
		told bool
	}{
		{"r is added to the other file", func() { a.write(fileOf("r=one", "t=one")) }, false},
		{"r is removed from the first file", func() {
			b.write(fileOf("s=one"))
			b.startWith(cfgOfB)
			sync(b, a)
		}, true},
		{"the file is applied", func() { a.apply("r=one") }, false},
	} {
		step.do()
		if err := a.file.applyIfChanged(); err != nil {
			t.Fatal(err)
		}
		a.file.findDeleted()
		if pending := a.Pending(); len(pending) != 0 {
			t.Errorf("%s: told at once: %v", step.what, pending)
		}
		later := a.file.routes.cfg.Now().Add(rolloutTime)
		a.file.routes.cfg.Now = func() time.Time { return later }
		pending := a.Pending()
		if (len(pending) == 1) != step.told || (step.told && !strings.Contains(pending[0].Reason, "route r was deleted from the mesh, because b has removed it from its file "+b.dir)) {
			t.Errorf("%s: told %v, want %v", step.what, pending, step.told)
		}
		a.file.routes.cfg.Now = time.Now
	}
}
