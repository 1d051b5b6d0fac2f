package datadir

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFailedWriteIsReportedUntilTheDiskWorksAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openDir(t, t.TempDir())
		// A directory cannot be written as a file.
		if err := os.Mkdir(filepath.Join(d.path, "large"), 0o700); err != nil {
			t.Fatal(err)
		}
		writeSmall := func() {
			if err := d.Write("small", nil); err != nil {
				t.Fatal(err)
			}
		}
		for range 10 {
			if d.Write("large", nil) == nil {
				t.Fatal("the blocked file was written")
			}
			time.Sleep(5 * time.Second)
			writeSmall()
			if d.Unsaved() == "" {
				t.Fatal("the success of one file hides that another file keeps failing")
			}
		}
		time.Sleep(time.Minute)
		if d.Unsaved() == "" {
			t.Error("the failure has ended although no write has succeeded since")
		}
		writeSmall()
		if why := d.Unsaved(); why != "" {
			t.Errorf("a write that nobody repeats is still reported: %s", why)
		}
	})
}
