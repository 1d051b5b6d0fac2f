package routes

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/state/datadir"
)

// openIn returns the table of a node that has a mesh to ask and a route file with text.
func openIn(t *testing.T, text string, fake fakeNode) *Routes {
	t.Helper()
	dir := t.TempDir()
	cfg := testConfig(filepath.Join(dir, "routes.yaml"))
	cfg.Alone = false
	if err := os.WriteFile(cfg.File, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := datadir.Open(filepath.Join(dir, "data"), zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	r, err := Open(cfg, d, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	fake.routes = r
	r.Start(&fake, &fake, &fake)
	return r
}

func TestOneOfSeveralNewNodesAppliesItsRouteFile(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		peers, first bool
		after        time.Duration
	}{
		"no other node answers":  {first: true, after: StartTimeout},
		"this one is the first":  {peers: true, first: true, after: 20 * time.Millisecond},
		"the first never did it": {peers: true, after: StartTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				synced := make(chan struct{})
				if tt.peers {
					close(synced)
				}
				r := openIn(t, fileOf("r=one"), fakeNode{memberSynced: synced, mayApplyFile: func() bool { return tt.first }})
				began := time.Now()
				if !r.file.waitForMeshTable(t.Context()) {
					t.Fatal("stopped")
				}
				if waited := time.Since(began); waited != tt.after {
					t.Errorf("waited %v, want %v", waited, tt.after)
				}
				if err := r.file.applyIfChanged(); err != nil || r.store.Table().Version() != 1 {
					t.Errorf("version %d, %v", r.store.Table().Version(), err)
				}
			})
		})
	}
}

func TestTheTableOfTheMeshIsUsedInsteadOfARouteFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := openIn(t, fileOf("r=file", "s=file"), fakeNode{memberSynced: make(chan struct{}), mayApplyFile: func() bool { return false }})
		other := newFileNode(t, "r=mesh")
		go func() {
			time.Sleep(time.Second)
			table, err := other.store.Delta(nil)
			if err == nil {
				err = r.store.Merge(table)
			}
			if err != nil {
				t.Error(err)
			}
		}()
		began := time.Now()
		if !r.file.waitForMeshTable(t.Context()) || time.Since(began).Round(time.Second/2) != time.Second {
			t.Fatalf("waited %v", time.Since(began))
		}
		r.serve()
		if err := r.file.applyIfChanged(); err != nil {
			t.Error(err)
		}
		if got := (&fileNode{Routes: r, t: t}).bodies(); got != "r=mesh" {
			t.Errorf("serves %s", got)
		}
		if pending := r.Pending(); len(pending) != 1 || pending[0].Code != api.PendingFileDiffers || !strings.Contains(pending[0].Reason, "the mesh already had routes, and the file differs in: route r, route s.") {
			t.Errorf("pending: %v", pending)
		}
		if _, err := r.Apply(t.Context(), []byte(fileOf("r=file", "s=file")), api.ApplyOptions{}); err != nil || len(r.Pending()) != 0 {
			t.Errorf("after it was applied: %v, %v", r.Pending(), err)
		}
	})
}

func TestARecheckTellsWhyTheRouteFileIsNotApplied(t *testing.T) {
	t.Parallel()
	known := make(chan struct{})
	close(known)
	r := openIn(t, fileOf("r=one"), fakeNode{known: known, memberSynced: make(chan struct{}), mayApplyFile: func() bool { return true }})
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { r.file.watch(ctx); close(ended) }()
	defer func() { stop(); <-ended }()
	<-r.Settled()
	if err := r.RecheckFile(); err != nil {
		t.Errorf("a file without mistakes: %v", err)
	}
	if err := os.Remove(r.file.path); err != nil {
		t.Fatal(err)
	}
	if err := r.RecheckFile(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}
