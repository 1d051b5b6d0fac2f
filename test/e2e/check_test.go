package e2e

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

func TestNodesAreAskedBeforeAChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	apply := func(file string, args ...string) (out string, code int) {
		t.Helper()
		out, err := w.try("meshgw", append([]string{"routes", "apply", file, "--admin", a.listen.Admin}, args...)...)
		return out, exitCode(err)
	}

	users := filepath.Join(w.dir, "absent")
	secret := w.save("secret.yaml", []byte("routes: [{name: r, auth: [{basic: {file: "+users+"}}], respond: {status: 200}}]"))
	problem := "a, b: route r: auth.basic.file: " + users + ": no such file or directory"
	out, code := apply(secret)
	wantIn(t, "plain", out, problem, "nothing was changed: a, b could not serve all of it")
	if s, err := a.status(); code != 1 || err != nil || s.Routes.Version != 0 {
		t.Errorf("plain: exit %d, version %d, %v", code, s.Routes.Version, err)
	}
	out, code = apply(secret, "--force")
	wantIn(t, "forced", out, problem, "1 change made, new version 1@a")
	if code != 0 {
		t.Errorf("forced: exit %d", code)
	}

	if err := b.Freeze(); err != nil {
		t.Fatal(err)
	}
	out, code = apply(w.save("open.yaml", routeTo("open", "x")), "--strict")
	wantIn(t, "b is silent", out, "a: ready\n", "b: no answer", "new version 2@a")
	if code != 0 {
		t.Errorf("b is silent: exit %d", code)
	}
}

func TestAChangedRouteFileWaitsUntilItCanBeServed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--routes", w.save("routes.yaml", routeTo("r", "before")))
	ca := filepath.Join(w.dir, "authority.pem")
	w.save("routes.yaml", []byte("upstreams: [{name: u, tls: {ca: "+ca+"}, endpoints: ['https://127.0.0.1:1']}]\nroutes: [{name: r, respond: {status: 204}}]"))
	eventually(t, "the doctor says what is missing", func() error {
		if out, _ := w.try("meshgw", "doctor", "--admin", a.listen.Admin); !strings.Contains(out, ca) {
			return errors.New(out)
		}
		return nil
	})
	if err := a.answers("/r", "before"); err != nil {
		t.Error(err)
	}
	w.ownCertificate("127.0.0.1")
	eventually(t, "the change is served", func() error {
		if got, err := a.get("/r"); err != nil || got.status != 204 {
			return fmt.Errorf("%d, %w", got.status, err)
		}
		return nil
	})
}
