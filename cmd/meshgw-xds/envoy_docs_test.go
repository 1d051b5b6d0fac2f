package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/test/envoytest"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/repo"
)

// codeBlocks returns the blocks of a language in the guide for Envoy's routes.
func codeBlocks(t *testing.T, language string, ports *strings.Replacer) (all []string) {
	t.Helper()
	for _, rest := range strings.Split(string(repo.Read(t, "docs/envoy-routes.md")), "```"+language+"\n")[1:] {
		block, _, _ := strings.Cut(rest, "```")
		all = append(all, ports.Replace(block))
	}
	return all
}

// The commands of the guide as they stand there, with free ports.
func TestRealEnvoyFollowsTheGuide(t *testing.T) {
	t.Parallel()
	envoy := envoytest.Program(t)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "Hello from the service") }))
	t.Cleanup(service.Close)
	listener, xds, admin := envoytest.FreeAddress(t), envoytest.FreeAddress(t), envoytest.FreeAddress(t)
	ports := strings.NewReplacer("http://127.0.0.1:9000", service.URL, "127.0.0.1:10000", listener, "127.0.0.1:18000", xds)

	dir := t.TempDir()
	for name, text := range map[string]string{
		"routes.yaml": codeBlocks(t, "yaml", ports)[0],
		"meshgw":      fmt.Sprintf("#!/bin/sh\nexec %s \"$@\" --http 127.0.0.1:0 --bind 127.0.0.1:0 --rpc 127.0.0.1:0 --admin %s --data-dir data --shed-cpu 0", meshgw(t), admin),
		"envoy":       fmt.Sprintf("#!/bin/sh\nexec %s \"$@\" --disable-hot-restart --concurrency 1", envoy),
		"meshgw-xds": fmt.Sprintf(`#!/bin/sh
case $1 in
--envoy) set -- "$@" --node http://%s --listen %s --metrics 127.0.0.1:0 ;;
routes) set -- "$@" --node http://%[1]s ;;
esac
%[3]s=1 exec %s "$@"`, admin, xds, asProgram, os.Args[0]),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	shell := func(commands string) *exec.Cmd {
		cmd := exec.CommandContext(context.WithoutCancel(t.Context()), "sh", "-euc", commands)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		return cmd
	}
	commands := codeBlocks(t, "sh", ports)
	for line := range strings.Lines(commands[0]) {
		if server, ok := strings.CutSuffix(line, " &\n"); ok {
			nodetest.Run(t, strings.Fields(server)[0], shell("exec "+server))
		} else if out, err := shell(line).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, out)
		}
	}
	for i, want := range codeBlocks(t, "text", ports)[:2] { // the later block is the message about a late Envoy
		poll.NoError(t, "the commands print what the guide shows", func() error {
			got, err := shell(commands[1+i]).CombinedOutput()
			if err != nil || strings.Join(strings.Fields(string(got)), " ") != strings.Join(strings.Fields(want), " ") {
				return fmt.Errorf("%s: got %q, want %q; error: %w", commands[1+i], got, want, err)
			}
			return nil
		})
	}
}

func TestRealEnvoyWithItsOwnRoutesGetsEndpointsAsTheGuideSays(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	move := func(name string) {
		n.Apply(fmt.Sprintf("upstreams: [{name: orders, endpoints: [%q]}]", startService(t, name).URL))
	}
	move("blue")
	cluster := codeBlocks(t, "json", strings.NewReplacer())[0]
	envoy := startEditedEnvoy(t, startFeeder(t, n, "--upstreams", "orders"), strings.NewReplacer(
		"  cds_config:", "  # cds_config:",
		"rds: {", `route_config: {virtual_hosts: [{name: all, domains: ["*"], routes: [{match: {prefix: /}, route: {cluster: orders}}]}]} # `,
		"  clusters:\n", "  clusters:\n    - "+cluster,
	))
	envoy.await(t, get("/"), "blue", true)
	move("green")
	envoy.await(t, get("/"), "green", true)
}
