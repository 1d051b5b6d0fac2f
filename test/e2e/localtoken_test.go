package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// guarded is the arguments of a node with an admin token, which its local commands do not know.
func (w *world) guarded() []string {
	return []string{"--admin-tokens", w.save("tokens", []byte("ops write a-token-of-the-operators\n"))}
}

func TestCommandsOnTheMachineOfANodeFindItsToken(t *testing.T) {
	w := newWorld(t)
	a := w.start("a", w.guarded()...)
	b := w.start("b", append(w.guarded(), "--join", a.listen.Gossip)...)
	for _, p := range []*process{a, b} {
		if out := w.run("meshgw", "status", "--admin", p.listen.Admin); !strings.Contains(out, p.name+", region") && !strings.HasPrefix(out, p.name) {
			t.Errorf("%s: %s", p.name, out)
		}
		file := filepath.Join(w.dir, p.name, "admin.token")
		info, err := os.Stat(file)
		if err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: %v, %v", file, info, err)
		}
	}

	file := filepath.Join(w.dir, "a", "admin.token")
	old, err := os.ReadFile(file)
	if err != nil || !strings.HasPrefix(string(old), a.listen.Admin+" ") {
		t.Errorf("%s has %q, %v", file, old, err)
	}
	a.kill()
	a = w.start("a", w.guarded()...)
	if renewed, err := os.ReadFile(file); err != nil || string(renewed) == string(old) {
		t.Errorf("after a crash %s has %q, %v", file, renewed, err)
	}
	w.run("meshgw", "drain", "--admin", a.listen.Admin)
	if !strings.Contains(a.log.String(), `"by":"local@127.0.0.1"`) || strings.Contains(a.log.String(), "admin request rejected") {
		t.Error("the log does not say who has drained the node, or blames the command")
	}
	a.terminate()
	a.end()
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("a node that has stopped leaves its token: %v", err)
	}
}

func TestANodeStartsThoughItCannotWriteItsToken(t *testing.T) {
	w := newWorld(t)
	if err := os.MkdirAll(filepath.Join(w.dir, "a", "admin.token", "in-the-way"), 0o700); err != nil {
		t.Fatal(err)
	}
	a := w.start("a", w.guarded()...)
	out, err := w.try("meshgw", "status", "--admin", a.listen.Admin)
	if exitCode(err) != 1 || !strings.Contains(out, "authentication required") || strings.Contains(out, "admin.token") {
		t.Errorf("%v: %s", err, out)
	}
	resp, err := http.Get("http://" + a.listen.Admin + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("metrics: %s", resp.Status)
	}
}
