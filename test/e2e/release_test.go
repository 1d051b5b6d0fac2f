package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/repo"
)

// The data directory is one that a node of the last release left behind.
func TestTheDataDirectoryOfTheLastReleaseOpensWhole(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	if err := os.CopyFS(filepath.Join(w.dir, "a"), os.DirFS(repo.Path(t, "node/testdata/release/data"))); err != nil {
		t.Fatal(err)
	}
	a := w.start("a")
	if got, err := a.get("/hello"); err != nil || got.status != 200 || got.body != "hello again\n" {
		t.Errorf("got %+v, %v", got, err)
	}
	history := w.run("meshgw", "routes", "history", "--admin", "http://"+a.listen.Admin)
	for _, want := range []string{"3@a", "drain http://127.0.0.1:19103", "2@b", "say it again", "1@a"} {
		if !strings.Contains(history, want) {
			t.Errorf("%q is missing in the history:\n%s", want, history)
		}
	}
	var identity struct {
		ID          string `json:"id"`
		Incarnation int    `json:"incarnation"`
	}
	data, err := os.ReadFile(filepath.Join(w.dir, "a", "identity.json"))
	if err == nil {
		err = json.Unmarshal(data, &identity)
	}
	const savedIncarnation = 1 // the next incarnation follows the clock
	if err != nil || identity.ID != "a7fa4da8-036c-4f75-8862-ee75c2e59f36" || identity.Incarnation <= savedIncarnation {
		t.Errorf("got %s, %v", data, err)
	}
	if log := a.log.String(); strings.Contains(log, "set aside") {
		t.Error("a file was set aside as damaged")
	}
}
