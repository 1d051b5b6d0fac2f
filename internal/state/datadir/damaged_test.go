package datadir

import (
	"errors"
	"slices"
	"testing"

	"github.com/rs/zerolog"
)

func TestEveryDamagedFileIsKeptAndListedUntilItIsDeleted(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	var got []string
	for _, name := range []string{"state", "state", "parts/1", "deleted"} {
		d, err := Open(path, zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		if err := d.Write(name, []byte("garbage")); err != nil {
			t.Fatal(err)
		}
		d.SetAside(name, errors.New("garbage"))
		d.Remove("deleted.damaged")
		got = d.Damaged()
		d.Close()
	}
	if want := []string{"parts/1.damaged", "state.1.damaged", "state.damaged"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAFileThatCannotBeRenamedStillNeedsRecovery(t *testing.T) {
	t.Parallel()
	d := openDir(t, t.TempDir())
	d.SetAside("other", errors.New("garbage")) // the rename fails, because the file does not exist
	if got := d.UnrecoveredFiles(); len(got) > 0 {
		t.Errorf("%s needs recovery", got)
	}
	d.SetAsideUnrecovered("state", errors.New("garbage"))
	if len(d.UnrecoveredFiles()) == 0 {
		t.Error("no file needs recovery")
	}
}
