package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/rig"
)

// checkWith runs check with Traefik's files, by name, and with the containers' labels, by name. It reports whether check
// has found no error.
func checkWith(t *testing.T, files map[string]string, containers map[string][]string) (output string, ok bool) {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		writeTraefikFile(t, filepath.Join(dir, name), content)
	}
	engine := dockertest.Start(t)
	port := rig.FreePort(t)
	for name, labels := range containers {
		engine.Run(replica(name, port, labels...))
	}
	out, err := command(t, engine, "check", "--routes", "--traefik", "--traefik-file", dir).CombinedOutput()
	return string(out), err == nil
}

func writeTraefikFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path+".next", []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".next", path); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyResponseHeadersAreLeftOutOfTheNameOfASet(t *testing.T) {
	t.Parallel()
	setName := regexp.MustCompile(`set\+http://\S+`)
	sets := func(options, route string) []string {
		files := map[string]string{"a.yml": "http: {middlewares: {m: {headers: {" + options + "}}}}"}
		out, _ := checkWith(t, files, map[string][]string{"app-1": site("app", "m@file"), "own-1": {shopHosts, "meshgw.route={" + route + "}"}})
		names := setName.FindAllString(out, -1)
		if len(names) != 2 {
			t.Fatalf("want two sets in\n%s", out)
		}
		return names
	}
	before := sets("customResponseHeaders: {X-A: 1}", "response_headers: {set: {x-a: '1'}}")
	for _, c := range []struct {
		options, route string
		isRenamed      bool
	}{
		{"customResponseHeaders: {X-A: 2, X-B: ''}", "response_headers: {remove: [x-a]}", false},
		{"frameDeny: true, stsSeconds: 60, contentSecurityPolicy: none", "", false},
		{"customRequestHeaders: {X-A: 1}", "request_headers: {set: {x-a: '1'}}", true},
		{"accessControlAllowOriginList: ['*']", "cors: {origins: ['*']}", true},
	} {
		for _, name := range sets(c.options, c.route) {
			if slices.Contains(before, name) == c.isRenamed {
				t.Errorf("%+v: got %s, and before %s", c, name, before)
			}
		}
	}
}

func TestAFaultInTraefiksFileClosesOnlyTheRoutersThatDependOnIt(t *testing.T) {
	t.Parallel()
	const good = "http:\n  middlewares:\n    good: {compress: {}}\n"
	const goodTOML = "[http.middlewares.good.compress]\n"
	for name, test := range map[string]struct {
		files  map[string]string
		closed []string
		want   string
	}{
		"template":         {map[string]string{"a.yml": good + "    bad: {basicAuth: {users: [\"{{ env \"U\" }}\"]}}\n"}, []string{"bad"}, "line 4: Go templates"},
		"template in TOML": {map[string]string{"a.toml": goodTOML + "[http.middlewares.bad.rateLimit]\naverage = {{ env \"N\" }}\n"}, []string{"bad"}, "line 3: Go templates"},
		"repeated name":    {map[string]string{"a.yml": good + "    bad: {compress: {}}\n    bad: {retry: {attempts: 2}}\n"}, []string{"bad"}, `line 5: the key "bad" appears twice`},
		"two files":        {map[string]string{"a.yml": good + "    bad: {compress: {}}\n", "b.yml": good + "    bad: {retry: {attempts: 2}}\n"}, []string{"bad"}, "defined differently"},
		"broken neighbour": {map[string]string{"a.yml": good, "b.yml": "http: ["}, []string{"bad"}, "b.yml"},
		"condition":        {map[string]string{"a.yml": good + "{{ if .X }}\n"}, []string{"bad", "good"}, "line 4: Go templates"},
		"hidden mutual TLS": {
			map[string]string{"a.yml": good, "b.yml": "tls: {options: {default: {clientAuth: ["}, []string{"bad", "tls"}, "may require client certificates",
		},
		"templated TLS options": {map[string]string{"a.yml": good + "tls: {options: {default: {{ .X }} }}"}, []string{"bad", "tls"}, "Go templates"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out, _ := checkWith(t, test.files, map[string][]string{
				"bad-1": site("bad", "bad@file"), "good-1": site("good", "good@file"), "plain-1": site("plain", ""),
				"tls-1": {enable, router + "tls.rule=Host(`tls.test`)", router + "tls.tls=true"},
			})
			for _, container := range []string{"bad", "good", "plain", "tls"} {
				if got, want := hasLine(out, "error: container "+container+"-1"), slices.Contains(test.closed, container); got != want {
					t.Errorf("%s is closed: %t, want %t, in\n%s", container, got, want, out)
				}
			}
			if !strings.Contains(out, test.want) {
				t.Errorf("want %q in\n%s", test.want, out)
			}
		})
	}
}

func TestAnUnusedFaultyMiddlewareIsOnlyANote(t *testing.T) {
	t.Parallel()
	files := map[string]string{"a.yml": "http:\n  middlewares:\n    good: {compress: {}}\n    unused:\n      addPrefix:\n        prefix: {{ .X }}\n"}
	out, ok := checkWith(t, files, map[string][]string{"good-1": site("good", "good@file")})
	if !ok || !hasLine(out, "note: --traefik-file", "http.middlewares.unused", "line 6") {
		t.Errorf("got\n%s", out)
	}
}

func TestTheProgramStartsWithABrokenFileAndKeepsWhatBreaksLater(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil)
	file := filepath.Join(t.TempDir(), "dynamic.yml")
	writeTraefikFile(t, file, "http: [")
	h.up("plain-1", site("plain", "")...)
	h.up("file-1", site("file", "office@file")...)
	h.follow("--traefik", "--traefik-file", file)
	h.await("http://plain.test/", "plain-1")
	h.await("http://file.test/", "503")
	h.awaitLog("could not read --traefik-file")
	for _, step := range []struct{ name, content string }{
		{"repaired", "http: {middlewares: {office: {ipAllowList: {sourceRange: [127.0.0.0/8]}}}}"},
		{"broken", "http: {"},
	} {
		writeTraefikFile(t, file, step.content)
		h.up(step.name+"-1", site(step.name, "office@file")...) // shows that the file was read again
		h.await("http://"+step.name+".test/", step.name+"-1")
		h.await("http://file.test/", "file-1")
	}
	// A faulty guard is not kept, because the edit may have taken access away.
	writeTraefikFile(t, file, "http: {middlewares: {office: {ipAllowList: {sourceRange: ['{{ .X }}']}}}}")
	h.await("http://file.test/", "503")
	h.await("http://plain.test/", "plain-1")
}

func TestAnEditOfTraefiksFileAppliesWithoutAnEventOfDocker(t *testing.T) {
	t.Parallel()
	h := startHost(t, "a", nil)
	file := filepath.Join(t.TempDir(), "dynamic.yml")
	writeTraefikFile(t, file, "http: {middlewares: {office: {ipAllowList: {sourceRange: [127.0.0.0/8]}}}}")
	h.up("file-1", site("file", "office@file")...)
	h.follow("--traefik", "--traefik-file", file)
	h.await("http://file.test/", "file-1")
	writeTraefikFile(t, file, "http: {middlewares: {office: {ipAllowList: {sourceRange: [192.0.2.0/24]}}}}")
	h.await("http://file.test/", "403")
}
