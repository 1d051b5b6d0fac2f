package e2e

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/pki"
	"github.com/meshgw/meshgw/test/poll"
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

func TestCommandsOnTheMachineOfANodeReachItWhateverItsCertificateNames(t *testing.T) {
	w := newWorld(t)
	identity := pki.ForHosts(t, "eu-1.example.test")
	cert := w.save("admin.pem", identity.CertPEM())
	key := w.save("admin-key.pem", identity.KeyPEM())
	a := w.start("a", append(w.guarded(), "--admin-tls-cert", cert, "--admin-tls-key", key)...)
	addr := a.listen.Admin
	_, port, _ := net.SplitHostPort(addr)
	for _, address := range []string{addr, "https://" + addr, "https://localhost:" + port} {
		w.run("meshgw", "status", "--admin", address)
		w.run("meshgw", "reload", "--admin", address, "--ca", cert)
		w.run("meshgw", "backup", "save", filepath.Join(w.dir, "mesh.backup"), "--admin", address)
	}
	settings := w.save("meshgw.yaml",
		fmt.Appendf(nil, "listen: {admin: %q}\nadmin: {tls: {cert: %q, key: %q}}\n", addr, cert, key))
	if out := w.run("meshgw", "reload", "--config", settings); !strings.Contains(out, "reloaded") {
		t.Errorf("reload: %s", out)
	}
	if log := a.log.String(); strings.Contains(log, "handshake error") || strings.Contains(log, "request rejected") {
		t.Errorf("the log blames a command:\n%s", log)
	}
}

func TestReloadSendsASignalIfItCannotReachTheNode(t *testing.T) {
	w := newWorld(t)
	a := w.start("a", w.guarded()...)
	w.save("tokens", []byte("ops write the-new-token-of-the-operators\n"))
	// The handshake fails, because the port has no TLS.
	w.run("meshgw", "reload", "--admin", "https://"+a.listen.Admin, "--pid", strconv.Itoa(a.cmd.Process.Pid))
	poll.Until(t, "the node accepts the new token", func() bool {
		_, err := w.try("meshgw", "status", "--admin", a.listen.Admin, "--token", "the-new-token-of-the-operators")
		return err == nil
	})
}
