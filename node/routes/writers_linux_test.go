package routes

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/poll"
)

func TestAFileIsNotReadUntilItsWriterHasFinished(t *testing.T) {
	t.Parallel()
	closeIt := func(_ *Routes, writer *os.File) error { return writer.Close() }
	for name, tt := range map[string]struct {
		file   string
		finish func(r *Routes, writer *os.File) error
	}{
		"closed":               {"routes.yaml", closeIt},
		"a new included file":  {"more/new.yaml", closeIt},
		"the target of a link": {"target.txt", closeIt},
		"reloaded":             {"routes.yaml", func(r *Routes, _ *os.File) error { return r.RecheckFile() }},
		"replaced": {"routes.yaml", func(r *Routes, _ *os.File) error {
			next := r.file.path + ".new"
			return errors.Join(os.WriteFile(next, []byte(fileOf("s=two")), 0o600), os.Rename(next, r.file.path))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			ready := make(chan struct{})
			close(ready)
			r := openIn(t, "include: [more/*.yaml]\n"+fileOf("r=one"), fakeNode{known: ready, memberSynced: ready, mayApplyFile: func() bool { return true }})
			at := func(name string) string { return filepath.Join(filepath.Dir(r.file.path), name) }
			check(os.Mkdir(at("more"), 0o700))
			check(os.WriteFile(at("target.txt"), []byte(fileOf("t=one")), 0o600))
			check(os.Symlink(at("target.txt"), at("more/link.yaml")))
			ctx, stop := context.WithCancel(t.Context())
			var watching sync.WaitGroup
			defer watching.Wait()
			defer stop()
			watching.Go(func() { r.file.watch(ctx) })
			<-r.Settled()

			writer, err := os.Create(at(tt.file))
			check(err)
			defer writer.Close()
			_, err = writer.WriteString(fileOf("s=two"))
			check(err)
			poll.True(t, func() bool {
				all := r.Pending()
				return len(all) == 1 && strings.Contains(all[0].Reason, "still writing")
			})
			isApplied := func() bool { return strings.Contains((&fileNode{Routes: r}).bodies(), "s=two") }
			if isApplied() {
				t.Fatal("the unfinished file was applied")
			}
			check(tt.finish(r, writer))
			poll.True(t, func() bool { return isApplied() && len(r.Pending()) == 0 })
		})
	}
}
