package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/oidctest"
)

var storedToken = regexp.MustCompile(`mgwa_[0-9a-f]{64}`)

func (p *process) createToken(name, role string) string {
	p.w.t.Helper()
	return storedToken.FindString(p.w.run("meshgw", "token", "create", name, "--role", role, "--expires", "90d",
		"--wait", "all", "--admin", p.listen.Admin))
}

// wantCaller checks which role a token gets at the node. An empty role means the status 401.
func (p *process) wantCaller(token, role string) {
	t := p.w.t
	t.Helper()
	client, err := api.New(p.listen.Admin, token, nil)
	if err != nil {
		t.Fatal(err)
	}
	who, err := client.Caller(t.Context())
	problem, isRefused := errors.AsType[*api.Problem](err)
	if who.Role != role || (role == "" && (!isRefused || problem.Status != http.StatusUnauthorized)) {
		t.Errorf("%s: got %+v and the error %v, want the role %q", p.name, who, err, role)
	}
}

func TestARevocationEndsAStreamAtAnotherNodeAndNamesACutOffNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip, "--admin-require-token")
	eventually(t, "a sees b", func() error { return a.sees("a", "b") })
	token := a.createToken("viewer", "read")
	a.wantCaller(token, "read")
	a.wantCaller("", "write")
	b.wantCaller(token, "read")
	b.wantCaller("", "")

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+b.listen.Admin+"/v1/live", nil)
	request.Header.Set("Authorization", "Bearer "+token)
	stream, err := http.DefaultClient.Do(request)
	if err != nil || stream.StatusCode != http.StatusOK {
		t.Fatalf("the stream: %v, %v", stream, err)
	}
	defer stream.Body.Close()
	wantIn(t, "revoke", w.run("meshgw", "token", "revoke", "viewer", "--admin", a.listen.Admin), "is revoked")
	a.wantCaller(token, "")
	b.wantCaller(token, "")
	if _, err := io.Copy(io.Discard, stream.Body); err != nil {
		t.Errorf("the stream has not ended: %v", err)
	}
	wantIn(t, "list", w.run("meshgw", "token", "list", "--admin", b.listen.Admin), "viewer", "revoked", "local@")

	b.kill()
	out, err := w.try("meshgw", "token", "revoke", "viewer", "--timeout", "1s", "--admin", a.listen.Admin)
	if exitCode(err) != 1 || !strings.Contains(out, "no confirmation from b") {
		t.Errorf("without b: %v %s", err, out)
	}
	if strings.Contains(a.log.String()+b.log.String(), token) {
		t.Error("a log has the token")
	}
}

func TestARestoreBringsNoTokenBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	old := w.start("old")
	token := old.createToken("ci", "write")
	file := filepath.Join(w.dir, "mesh.backup")
	w.run("meshgw", "backup", "save", file, "--token", token, "--admin", old.listen.Admin)
	w.run("meshgw", "token", "revoke", "ci", "--admin", old.listen.Admin)
	old.kill()
	w.run("meshgw", "backup", "restore", file, "--data-dir", filepath.Join(w.dir, "restored"), "--keyring", w.keyring)
	w.start("restored").wantCaller(token, "")
}

func TestAPipelineFollowsACanaryForLongerThanItsTokenLasts(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	issuer := oidctest.StartIssuer(t)
	a := w.start("a", "--admin-require-token")
	w.run("meshgw", "token", "trust", "deploy", "--role", "write", "--expires", "never", "--issuer", issuer.URL,
		"--issuer-ca", w.save("ca.pem", []byte(issuer.CA)), "--audience", "meshgw", "--require", "repository_id=4711",
		"--admin", a.listen.Admin)
	routes := func(status int) string {
		return w.save("routes.yaml", fmt.Appendf(nil, "routes: [{name: hello, respond: {status: %d}}]", status))
	}
	w.run("meshgw", "routes", "apply", routes(200), "--admin", a.listen.Admin)

	// Nodes allow a minute for wrong clocks, so the first token ends in two seconds.
	const leeway = time.Minute
	for name, lasts := range map[string]time.Duration{"first": 2*time.Second - leeway, "second": time.Hour} {
		w.save(name, []byte(issuer.Sign(map[string]any{"sub": "job", "repository_id": "4711", "exp": time.Now().Add(lasts).Unix()})))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	apply := exec.CommandContext(ctx, filepath.Join(w.bin, "meshgw"), "routes", "apply", routes(201),
		"--steps", "50%", "--by", "request", "--for", "4s", "--wait", "all", "--admin", a.listen.Admin)
	apply.Dir = w.dir
	apply.Env = append(os.Environ(), "MESHGW_TOKEN_COMMAND=echo >> runs; cat first; cp second first")
	ended := make(chan struct{})
	var out []byte
	var err error
	go func() { defer close(ended); out, err = apply.CombinedOutput() }()
	for isRunning := true; isRunning; { // a canary needs requests
		select {
		case <-ended:
			isRunning = false
		case <-time.After(5 * time.Millisecond):
			_, _ = a.get("/")
		}
	}
	if runs, _ := os.ReadFile(filepath.Join(w.dir, "runs")); err != nil || len(runs) != 2 {
		t.Fatalf("the token command has run %d times, want 2; apply: %v\n%s", len(runs), err, out)
	}
	wantIn(t, "history", w.run("meshgw", "routes", "history", "--admin", a.listen.Admin), "deploy:job@")
}
