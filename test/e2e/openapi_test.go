package e2e

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/repo"
)

// The generator and its version are pinned in the go.mod of the client. The first run downloads them.
//
//test:http2
func TestAClientGeneratedFromOpenAPIReadsTheStatusAndAppliesARoute(t *testing.T) {
	w := newWorld(t)
	a := w.start("a")
	admin, dir := "http://"+a.listen.Admin, t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(repo.Path(t, "node/admin/openapi/testdata/client"))); err != nil {
		t.Fatal(err)
	}
	response, err := http.Get(admin + "/v1/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	description, err := io.ReadAll(response.Body)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "openapi.json"), description, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	runGo := func(args ...string) string {
		cmd := exec.CommandContext(t.Context(), "go", args...)
		var errors nodetest.Buffer
		cmd.Dir, cmd.Stderr = dir, &errors
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, errors.String())
		}
		return string(out)
	}
	runGo("tool", "oapi-codegen", "-generate", "types,client", "-package", "main", "-o", "client.go", "openapi.json")
	if got, want := runGo("run", ".", admin), "node a is serving\napplied version 1@a\n"; got != want {
		t.Errorf("the client printed %q, want %q", got, want)
	}
	if got, err := a.get("/hello"); err != nil || got.body != "Hello" {
		t.Errorf("the client's route responds with %+v, %v", got, err)
	}
}
