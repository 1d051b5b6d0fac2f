package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/dockertest"
	"github.com/meshgw/meshgw/test/rig"
)

func TestCheckFailsForEachMiddlewareOfAnEntryPointThatNoFlagRepeats(t *testing.T) {
	t.Parallel()
	const flag = "--traefik-entrypoint-middlewares"
	const address, guard = "--entryPoints.web.address=:80", "--entryPoints.web.http.middlewares=staff@docker"
	dir := t.TempDir()
	yaml, toml := filepath.Join(dir, "traefik.yml"), filepath.Join(dir, "traefik.toml")
	writeTraefikFile(t, yaml, "entryPoints: {web: {http: {middlewares: [staff@docker]}}}")
	writeTraefikFile(t, toml, "[entryPoints.web.http]\nmiddlewares = ['staff@docker']")
	for name, test := range map[string]struct {
		traefik dockertest.Config
		args    []string
		want    string
		passes  bool
	}{
		"none":           {traefik: dockertest.Config{Args: []string{address}}, want: "routes: 1", passes: true},
		"argument":       {traefik: dockertest.Config{Args: []string{address, guard}}, want: flag + " web=staff@docker"},
		"two words":      {traefik: dockertest.Config{Args: strings.Split(guard, "=")}, want: flag + " web=staff@docker"},
		"environment":    {traefik: dockertest.Config{Env: []string{"TRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES=staff@docker"}}, want: flag + " web=staff@docker"},
		"repeated":       {traefik: dockertest.Config{Args: []string{guard}}, args: []string{flag, "web=staff@docker"}, want: "192.0.2.0/24", passes: true},
		"one of two":     {traefik: dockertest.Config{Args: []string{guard + ",more@file"}}, args: []string{flag, "web=staff"}, want: flag + " web=more@file"},
		"undefined":      {traefik: dockertest.Config{Args: []string{address}}, args: []string{flag, "web=gone"}, want: "status: 503"},
		"other entry":    {traefik: dockertest.Config{Args: []string{address}}, args: []string{flag, "websecure=gone"}, want: "routes: 1", passes: true},
		"no arguments":   {want: "--traefik-static-file"},
		"mounted file":   {traefik: dockertest.Config{Args: []string{address}, Mounts: []string{"/etc/traefik/traefik.yml"}}, want: "--traefik-static-file"},
		"YAML":           {args: []string{"--traefik-static-file", yaml}, want: flag + " web=staff@docker"},
		"TOML":           {args: []string{"--traefik-static-file", toml}, want: flag + " web=staff@docker"},
		"file, repeated": {args: []string{"--traefik-static-file", yaml, flag, "web=staff"}, want: "192.0.2.0/24", passes: true},
		"malformed flag": {args: []string{flag, "staff"}, want: "ENTRYPOINT=MIDDLEWARE"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			engine := dockertest.Start(t)
			test.traefik.Name = "proxy"
			test.traefik.Image = "docker.io/library/traefik:v3.7"
			engine.Create(test.traefik)
			engine.Run(replica("wiki-1", rig.FreePort(t), enable, router+"r.rule=Host(`wiki.test`)", router+"r.entrypoints=web",
				middleware+"staff.ipallowlist.sourcerange=192.0.2.0/24"))
			out, err := command(t, engine, append([]string{"check", "--routes", "--traefik"}, test.args...)...).CombinedOutput()
			if (err == nil) != test.passes || !strings.Contains(string(out), test.want) {
				t.Errorf("want %q, but got the error %v and:\n%s", test.want, err, out)
			}
		})
	}
}
