package routes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/quota"
)

const withSecrets = `
upstreams:
  - name: u
    endpoints: [{url: "http://10.0.0.1"}]
    health_check: {path: "/health?key=s3cret-1", headers: {authorization: s3cret-2}}
routes:
  - name: r
    match:
      - {path: /a, headers: [{name: x-from-cdn, value: s3cret-3}], query: [{name: token, value: s3cret-4}]}
      - {path: /a, headers: [{name: x-from-cdn, value: s3cret-5}], cookies: [{name: access, value: s3cret-10}]}
    upstream: u
    request_headers: {set: {authorization: s3cret-6, x-id: "${request.id}"}, add: {x-key: "s3cret-7 ${request.id}"}}
    auth: [{jwt: {jwks: "https://issuer.test/keys?key=s3cret-8", audience: api, algorithms: [ES256]}}, {forward: {url: "https://auth.test/?key=s3cret-9"}}]
  - {name: s, match: [{path: /s}], respond: {status: 200}}
`

func secretNode(t *testing.T, text string) *fileNode {
	t.Helper()
	n := &fileNode{t: t, dir: t.TempDir()}
	cfg := testConfig("")
	cfg.Secret = func() *quota.Secret { return &quota.Secret{1} }
	n.startWith(cfg)
	if _, err := n.Apply(t.Context(), []byte(text), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	return n
}

func readersDocument(t *testing.T, n *fileNode, asJSON bool) string {
	t.Helper()
	doc, _, err := n.DocumentForReaders("", asJSON)
	if err != nil {
		t.Fatal(err)
	}
	return string(doc)
}

func TestReadersSeeNoSecretsAndBringThemBack(t *testing.T) {
	t.Parallel()
	n := secretNode(t, withSecrets)
	before, _, err := n.Document("", true)
	if err != nil {
		t.Fatal(err)
	}
	for _, asJSON := range []bool{true, false} {
		doc := readersDocument(t, n, asJSON)
		if strings.Contains(doc, "s3cret") || strings.Count(doc, "(hidden:") != 10 || !strings.Contains(doc, "${request.id}") {
			t.Errorf("readers get\n%s", doc)
		}
		applied, err := n.Apply(t.Context(), []byte(doc), api.ApplyOptions{Prune: true})
		if err != nil || len(applied.Changes) != 0 {
			t.Errorf("the same document again: %+v, %v", applied, err)
		}
	}
	edited := strings.ReplaceAll(readersDocument(t, n, false), "status: 200", "status: 204")
	applied, err := n.Apply(t.Context(), []byte(edited), api.ApplyOptions{Prune: true})
	if err != nil || len(applied.Changes) != 1 {
		t.Errorf("an edit beside hidden values: %+v, %v", applied, err)
	}
	after, _, err := n.Document("", true)
	if err != nil || strings.ReplaceAll(string(after), "204", "200") != string(before) {
		t.Errorf("got %s, %v\nwant %s", after, err, before)
	}
}

func TestReadersSeeThatASecretHasChanged(t *testing.T) {
	t.Parallel()
	n := secretNode(t, withSecrets)
	if _, err := n.Apply(t.Context(), []byte(strings.ReplaceAll(withSecrets, "s3cret-6", "other-s3cret")), api.ApplyOptions{}); err != nil {
		t.Fatal(err)
	}
	all := n.History()
	if len(all) != 2 || len(all[0].Changes) != 1 || strings.Count(all[0].Changes[0].Diff, `authorization: "(hidden:`) != 2 {
		t.Errorf("got %+v", all)
	}
	for _, c := range slices.Concat(all[0].Changes, all[1].Changes) {
		if strings.Contains(c.Diff, "s3cret") {
			t.Errorf("the history has\n%s", c.Diff)
		}
	}
}

func TestAHiddenValueThatIsUnknownIsRefusedWithItsPlace(t *testing.T) {
	t.Parallel()
	n := secretNode(t, withSecrets)
	doc := readersDocument(t, n, false)
	watching := newFileNode(t, "r=one")
	watching.write(doc)
	other := secretNode(t, strings.ReplaceAll(withSecrets, "s3cret", "other"))
	for name, refuse := range map[string]func() error{
		"a new name": func() error {
			_, err := n.Apply(t.Context(), []byte(strings.ReplaceAll(doc, "name: r\n", "name: renamed\n")), api.ApplyOptions{})
			return err
		},
		"another mesh":   func() error { _, err := other.Apply(t.Context(), []byte(doc), api.ApplyOptions{}); return err },
		"only a check":   func() error { _, err := other.Review([]byte(doc), api.ApplyOptions{}); return err },
		"a watched file": watching.file.applyIfChanged,
	} {
		err := refuse()
		if p, ok := errors.AsType[*api.Problem](err); ok && len(p.Errors) > 0 && p.Errors[0].Line == 0 {
			t.Errorf("%s: no place in %+v", name, p.Errors[0])
		}
		if text := fmt.Sprint(err, mistakesOf(err)); !strings.Contains(text, "replace it with the real value") {
			t.Errorf("%s: got %s", name, text)
		}
	}
}

func mistakesOf(err error) (text string) {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		for _, m := range p.Errors {
			text += m.Field + ": " + m.Detail + "\n"
		}
	}
	return text
}

func TestANewPasswordInItsFileIsAChangeOfTheRouteFile(t *testing.T) {
	t.Parallel()
	n := &fileNode{t: t, dir: t.TempDir()}
	password := filepath.Join(n.dir, "password")
	set := func(value string) {
		t.Helper()
		if err := os.WriteFile(password, []byte(value+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	set("one")
	n.write("routes: [{name: r, respond: {status: 200, body: 'x ${file:" + password + "}'}}]")
	n.start()
	n.expect("r=x one")
	set("two")
	if err := n.file.applyIfChanged(); err != nil {
		t.Fatal(err)
	}
	n.expect("r=x two")
	if err := os.Remove(password); err != nil {
		t.Fatal(err)
	}
	if err := n.file.applyIfChanged(); err == nil || !strings.Contains(err.Error(), password) {
		t.Errorf("got %v", err)
	}
	n.expect("r=x two")
}

func TestARouteFileWithPasswordsThatOthersCanReadIsWarnedOf(t *testing.T) {
	t.Parallel()
	for value, exposed := range map[string]bool{"authorization: Basic-s3cret": true, "x-env: prod": false, `authorization: "${request.header.x}"`: false} {
		n := &fileNode{t: t, dir: t.TempDir()}
		n.write("routes: [{name: r, respond: {status: 200}, request_headers: {set: {" + value + "}}}]")
		path := filepath.Join(n.dir, "routes.yaml")
		if err := os.Chmod(path, 0o644); err != nil {
			t.Fatal(err)
		}
		n.start()
		var log strings.Builder
		n.file.log, n.file.isCompared = zerolog.New(&log), false
		if err := n.file.applyIfChanged(); err != nil {
			t.Fatal(err)
		}
		if got := strings.Contains(log.String(), path+" has passwords of routes"); got != exposed {
			t.Errorf("%s: logged %q", value, log.String())
		}
	}
}

func TestFilesOfTheTableThatOthersCanReadAreWarnedOf(t *testing.T) {
	t.Parallel()
	n := secretNode(t, "routes: [{name: r, respond: {status: 200}}]")
	var log strings.Builder
	n.log = zerolog.New(&log)
	open, closed, key := filepath.Join(n.dir, "open"), filepath.Join(n.dir, "closed"), filepath.Join(n.dir, "key.pem")
	for path, mode := range map[string]os.FileMode{open: 0o644, closed: 0o600, key: 0o644} {
		if err := errors.Join(os.WriteFile(path, []byte("x"), mode), os.Chmod(path, mode)); err != nil { // Chmod ignores the umask
			t.Fatal(err)
		}
	}
	for _, name := range []string{"a", "b"} { // the second edit warns of nothing new
		doc := fmt.Sprintf("upstreams: [{name: u, endpoints: ['https://10.0.0.1'], tls: {cert: %s, key: %s}}]\nroutes: [{name: %s, match: [{path: /%s}], upstream: u, auth: [{basic: {file: %s}}, {basic: {file: %s}}]}]", closed, key, name, name, open, closed)
		if _, err := n.Apply(t.Context(), []byte(doc), api.ApplyOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if text := log.String(); strings.Count(text, "can be read by other users") != 2 || !strings.Contains(text, "password file "+open) || !strings.Contains(text, "key "+key) {
		t.Errorf("logged %s", text)
	}
}
