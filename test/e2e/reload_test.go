package e2e

import (
	"errors"
	"net/http"
	"strings"
	"testing"
)

// reload saves the settings of a node in mine.yaml, and wants that exit code and those texts from meshgw reload.
func (w *world) reload(n *process, text string, exit int, want ...string) {
	w.t.Helper()
	w.save("mine.yaml", []byte(text))
	out, err := w.try("meshgw", "reload", "--admin", n.listen.Admin)
	if exitCode(err) != exit {
		w.t.Errorf("exit %d, want %d: %s", exitCode(err), exit, out)
	}
	wantIn(w.t, "reload", out, want...)
}

// Who edits the settings of a node that runs has to learn what reload does with them.
func TestReloadTellsWhatItDoesWithTheSettings(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const atStart = "limits: {max_connections: 100}\nrequests: {records: 1000}\n"
	settings := w.save("mine.yaml", []byte(atStart))
	a := w.start("a", "--config", settings)
	reload := func(text string, exit int, want ...string) { t.Helper(); w.reload(a, text, exit, want...) }
	doctor := func() string {
		out, _ := w.try("meshgw", "doctor", "--admin", a.listen.Admin)
		return out
	}

	reload(strings.Replace(atStart, "1000", "2000", 1), 0, "reloaded\n", "these settings wait for a restart of the node: requests.records\n")
	wantIn(t, "doctor", doctor(), "a needs a restart to use its new settings: requests.records")

	reload(strings.Replace(atStart, "max_connections", "max_conections", 1), 1, "would not start again", settings+":1:10: unknown key limits.max_conections")
	wantIn(t, "doctor", doctor(), "a would fail to restart with its current settings: "+settings+":1:10: unknown key")

	reload(atStart, 0, "reloaded\n")
	if out := doctor(); strings.Contains(out, "settings") {
		t.Errorf("all is as it was at the start, and the doctor says:\n%s", out)
	}
}

func TestANodeTakesNewSettingsWhileItRuns(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	const oldToken, newToken = "the-first-token-of-ops", "the-second-token-of-ops"
	tokens := w.save("tokens", []byte("ops write "+oldToken+"\n"))
	settings := w.save("mine.yaml", []byte("log: {access: off}\n"))
	a := w.start("a", "--config", settings, "--admin-tokens", tokens, "--routes", w.routeFile("routes.yaml", "/", upstream(t, "u").URL))
	get := func(url string, headers ...string) (status int) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+url, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		for i := 0; i < len(headers); i += 2 {
			req.Header.Set(headers[i], headers[i+1])
		}
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	reload := func(text string, exit int, want ...string) { t.Helper(); w.reload(a, text, exit, want...) }
	throughProxy := func(path string) { t.Helper(); get(a.listen.HTTP+path, "X-Forwarded-For", "192.0.2.9") }
	hasClient := func(path, client string) {
		t.Helper()
		eventually(t, path+" is logged as of "+client, func() error {
			for line := range strings.Lines(a.log.String()) {
				if strings.Contains(line, path) && strings.Contains(line, `"client_ip":"`+client+`"`) {
					return nil
				}
			}
			return errors.New("it is not")
		})
	}

	throughProxy("/unlogged")
	w.save("tokens", []byte("ops write "+newToken+"\n"))
	reload("log: {access: all}\ntrusted_proxies: [127.0.0.0/8]\n", 0, "reloaded\n")
	throughProxy("/trusted")
	hasClient("/trusted", "192.0.2.9")
	for token, want := range map[string]int{oldToken: 401, newToken: 200} {
		if got := get(a.listen.Admin+"/v1/status", "Authorization", "Bearer "+token); got != want {
			t.Errorf("%s: status %d, want %d", token, got, want)
		}
	}

	reload("log: {access: off}\ntrusted_proxies:\n\t- 192.0.2.1\n", 1, settings+":3:1: ", "none has changed")
	throughProxy("/still-trusted")
	hasClient("/still-trusted", "192.0.2.9")
	reload("log: {access: all}\n", 0, "reloaded\n")
	throughProxy("/untrusted")
	hasClient("/untrusted", "127.0.0.1")
	if strings.Contains(a.log.String(), "/unlogged") {
		t.Error("a request was logged while the access log was off")
	}
}

func TestTheDoctorReportsABrokenKeyringOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	keyring := w.save("own-keyring.json", []byte(`["MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY="]`))
	a := w.start("a", "--config", w.save("mine.yaml", []byte("log: {access: off}\n")), "--keyring", keyring)
	w.save("own-keyring.json", []byte(`["short", "shorter"]`))
	w.reload(a, "log: {access: off}\n", 1, "would not start again", "keyring not reloaded")

	out, _ := w.try("meshgw", "doctor", "--admin", a.listen.Admin)
	if !strings.Contains(out, "would fail to restart") || strings.Contains(out, "could not reload a file") {
		t.Errorf("want the keyring only among the mistakes in the settings, got:\n%s", out)
	}
}
