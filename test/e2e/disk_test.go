package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/api"
)

func TestADamagedTableIsSetAsideAndTheMeshBringsItBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	where := []string{"--bind", freePort(t), "--join", a.listen.Gossip}
	b := w.start("b", where...)
	allSee(t, a, b)
	snapshot := filepath.Join(w.dir, "b", "routes.snapshot")
	rounds := 8
	if full() {
		rounds = 100
	}
	for i := range rounds {
		text := fmt.Sprintf("kept %d", i)
		if _, err := a.client().Apply(t.Context(), routeTo("r", text), api.ApplyOptions{Wait: "all"}); err != nil {
			t.Fatal(err)
		}
		eventually(t, "b has it on disk", func() error {
			_, err := os.Stat(snapshot)
			return err
		})
		b.kill()
		how := damage(t, snapshot, i)
		b = w.start("b", where...)
		eventually(t, "b says so, "+how, func() error { return logged(b, "set aside") })
		eventually(t, "b serves it again, "+how, func() error { return b.answers("/r", text) })
	}
}

// damage cuts a file at a random length, or flips some bits of it.
func damage(t *testing.T, path string, round int) (how string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if round%2 == 0 {
		data = data[:rand.IntN(len(data))]
		how = fmt.Sprintf("cut at %d", len(data))
	} else {
		data = slices.Clone(data)
		at := rand.IntN(len(data))
		data[at] ^= byte(1 + rand.IntN(255))
		how = fmt.Sprintf("byte %d changed", at)
	}
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return how
}

// A process that may not let a file grow meets the errors of a full disk,
// without a disk to fill.
//
//test:http2
func TestADiskThatTakesNothingHarmsNoRequestAndMendsItself(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	fullDisk(t, a, b, func() { b.limitFileSize(0) }, func() { b.limitFileSize(unix.RLIM_INFINITY) })
}

// limitFileSize bounds the size of the files that a running process writes.
func (p *process) limitFileSize(bytes uint64) {
	p.w.t.Helper()
	if _, err := setSoftLimit(p.PID(), unix.RLIMIT_FSIZE, bytes); err != nil {
		p.w.t.Fatal(err)
	}
}

// hasSaved checks that the route table on the node's disk contains text. The file's existence proves nothing, because a
// node also saves an empty table.
func (p *process) hasSaved(text string) error {
	data, err := os.ReadFile(filepath.Join(p.w.dir, p.name, "routes.snapshot"))
	if err == nil && !bytes.Contains(data, []byte(text)) {
		err = fmt.Errorf("the snapshot lacks %q", text)
	}
	return err
}

// fullDisk holds b to its promises while its disk, by fill, takes nothing, and
// once it does again by free.
func fullDisk(t *testing.T, a, b *process, fill, free func()) {
	t.Helper()
	ctx := t.Context()
	if _, err := a.client().Apply(ctx, routeTo("r", "before"), api.ApplyOptions{Wait: "all"}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "b has saved the route", func() error { return b.hasSaved("before") })
	fill()
	_, err := b.client().Apply(ctx, routeTo("r", "refused"), api.ApplyOptions{})
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Status != http.StatusInsufficientStorage {
		t.Fatalf("an apply answered %v", err)
	}
	t.Log(err)
	for range 100 {
		if err := b.answers("/r", "before"); err != nil {
			t.Fatal(err)
		}
	}
	// What others apply is served, though it is not kept yet, and that is said.
	applied, err := a.client().Apply(ctx, routeTo("r", "of another"), api.ApplyOptions{Wait: "all", Timeout: time.Second})
	if err != nil || applied.Wait.Held != 1 {
		t.Fatalf("got %+v and %v, want only the confirmation of a", applied.Wait, err)
	}
	eventually(t, "b serves what another took", func() error { return b.answers("/r", "of another") })
	eventually(t, "b says that it cannot keep it", func() error { return logged(b, "table not saved") })
	a.finds(t, api.CheckLoad, []string{"b"}, "b serves the newest routes, but cannot save them")
	free()
	if _, err := b.client().Apply(ctx, routeTo("s", "taken"), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	a.kill()
	b.kill()
	b = b.w.start("b")
	for path, body := range map[string]string{"/r": "of another", "/s": "taken"} {
		if err := b.answers(path, body); err != nil {
			t.Error(err)
		}
	}
}
