package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/nodetest"
	"github.com/meshgw/meshgw/test/poll"
)

// command runs meshgw against a node, and returns its output and its exit code.
func command(t *testing.T, n *nodetest.Node, input string, args ...string) (output string, code int) {
	t.Helper()
	cmd := exec.Command(meshgw(t), append(args, "--admin", n.Admin.Base())...)
	cmd.Stdin = strings.NewReader(input)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

func awaitEnvoys(t *testing.T, n *nodetest.Node, count int) {
	t.Helper()
	poll.Until(t, "the node knows the Envoys", func() bool {
		known, err := n.Admin.Envoys(t.Context())
		return err == nil && len(known.Envoys) == count
	})
}

func TestRealEnvoyHasAChangeWhenItsCommandSucceeds(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	open := openRoute(startService(t, "app"))
	guarded := strings.Replace(open, "upstream: app}", "upstream: app, allow: {cidrs: [192.0.2.0/24]}}", 1)
	n.Apply(open)
	f := startFeeder(t, n, "--envoy")
	envoy := startEnvoy(t, f)
	envoy.await(t, get("/"), "app", true)
	awaitEnvoys(t, n, 1)
	succeed := func(status int, input, line string) {
		t.Helper()
		if out, code := command(t, n, input, strings.Fields(line)...); code != 0 {
			t.Fatalf("%s: exit code %d: %s", line, code, out)
		}
		if got := get("/").send(envoy.address); got.status != status {
			t.Errorf("after %s: got %+v, want %d", line, got, status)
		}
	}
	succeed(403, guarded, "routes apply - --wait all")
	succeed(200, open, "routes apply - --wait all")
	succeed(503, "", "maintenance on shop.example")
	succeed(200, "", "maintenance off shop.example")

	for _, hanging := range []*nodetest.Process{f.Process, envoy.Process} {
		hanging.Freeze()
		out, code := command(t, n, guarded, "routes", "apply", "-", "--wait", "all", "--timeout", "2s")
		if code != 1 || !strings.Contains(out, "late: Envoy ") {
			t.Errorf("while %s hangs: exit code %d: %s", hanging.Name, code, out)
		}
		if out, code := command(t, n, "", "token", "create", "ci", "--role", "read", "--expires", "1d", "--wait", "all"); code != 0 {
			t.Errorf("a token waits for Envoy: %s", out)
		}
		hanging.Thaw()
		succeed(403, guarded, "routes apply - --wait all")
		succeed(200, open, "routes apply - --wait all")
	}

	envoy.Kill()
	if out, code := command(t, n, guarded, "routes", "apply", "-", "--wait", "all"); code != 0 {
		t.Errorf("after Envoy has stopped: exit code %d: %s", code, out)
	}
}

func TestRealEnvoyIsStaleWhileItRejectsUpdatesOrHasNoReplica(t *testing.T) {
	t.Parallel()
	n := startNodeForEnvoy(t, "a", "eu")
	service := startService(t, "app")
	n.Apply(openRoute(service))
	first, second := startFeeder(t, n, "--envoy"), startFeeder(t, n, "--envoy")
	startEditedEnvoy(t, first, strings.NewReplacer("error_level: 1000", "error_level: 1"))
	startEnvoy(t, second)
	awaitEnvoys(t, n, 2)
	second.Stop(poll.Patience)
	poll.Until(t, "the status names both Envoys", func() bool {
		out, _ := command(t, n, "", "status")
		return strings.Count(out, "is stale") == 2 && strings.Contains(out, "has rejected an update")
	})
	use, err := n.Admin.EndpointUse(t.Context(), service.URL)
	if err != nil || len(use.LateEnvoys) != 2 || !api.NamesEnvoy(use.LateEnvoys[0]) || use.EnvoyWaitMillis == 0 {
		t.Errorf("got %+v, %v", use, err)
	}
}
