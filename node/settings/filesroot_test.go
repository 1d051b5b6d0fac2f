package settings

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheFilesRootMustNotContainTheDataDirectory(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Fatal(err)
	}
	for root, refused := range map[string]bool{dir: true, link: true, "/": true, dir + "/www": false} {
		d := &draft{}
		d.DataDir, d.FilesRoots = dir+"/data", []string{root}
		d.checkFilesRoots()
		if (len(d.refusals) > 0) != refused {
			t.Errorf("--files-root %s: got %v", root, d.refusals)
		}
	}
}
