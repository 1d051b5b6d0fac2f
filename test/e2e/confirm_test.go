package e2e

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/internal/loop"
)

// waitingChanges returns a command for each kind of change that takes --wait. Each round makes other changes.
func (w *world) waitingChanges(round string, at *process) (commands [][]string) {
	routes := "routes: [{name: shop, cache: {}, upstream: shop, match: [{path: /" + round + "}]}]\n" +
		"upstreams: [{name: shop, endpoints: ['http://127.0.0.1:1']}]\n"
	for _, command := range [][]string{
		{"routes", "apply", w.save("routes.yaml", []byte(routes))},
		{"tenant", "put", "tenant-" + round, "--plan", "pro"},
		{"secret", "put", "secret-" + round, w.save("secret.txt", []byte("password"))},
		{"ban", "add", "192.0.2." + round},
		{"cache", "purge", "shop"},
	} {
		commands = append(commands, append(command, "--wait", "all", "--admin", at.listen.Admin))
	}
	return commands
}

// wantLate runs a command, which must fail and name the node "second".
func (w *world) wantLate(command ...string) {
	w.t.Helper()
	if out, err := w.try("meshgw", command...); exitCode(err) != 1 || !strings.Contains(out, " second") {
		w.t.Errorf("%s: got %v, want the exit code 1 and the late node:\n%s", command[:2], err, out)
	}
}

func TestANodeConfirmsOnlyWhatIsOnItsDisk(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("first")
	b := w.start("second", "--join", a.listen.Gossip)
	allSee(t, a, b)
	for _, command := range w.waitingChanges("1", a) {
		w.run("meshgw", command...)
	}
	b.limitFileSize(0)
	for _, command := range w.waitingChanges("2", a) {
		w.wantLate(append(command, "--timeout", "1s")...)
	}
	w.wantLate("logout", "ann", "--admin", a.listen.Admin)
	w.wantLate("maintenance", "on", "shop.example.com", "--admin", a.listen.Admin)
	b.limitFileSize(unix.RLIM_INFINITY)

	// After the errors, the node would save in the background only five seconds later.
	for _, command := range append(w.waitingChanges("3", a), []string{"secret", "remove", "secret-1"}, []string{"ban", "remove", "192.0.2.1"}) {
		w.run("meshgw", append(command, "--wait", "all", "--admin", a.listen.Admin)...)
	}
	b.kill()
	a.kill()
	b = w.start("second")
	var stored string
	for _, command := range []string{"routes get", "tenant list", "secret list", "ban list"} {
		stored += w.run("meshgw", append(strings.Fields(command), "--admin", b.listen.Admin)...)
	}
	for text, want := range map[string]bool{
		"/3": true, "tenant-3": true, "secret-3": true, "192.0.2.3/32": true, "secret-1": false, "192.0.2.1/32": false,
	} {
		if strings.Contains(stored, text) != want {
			t.Errorf("after a power cut, the presence of %q should be %t:\n%s", text, want, stored)
		}
	}
}

func TestAWaitForATrialEndsWhenTheChangeIsOnDisk(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("first")
	b := w.start("second", "--join", a.listen.Gossip)
	allSee(t, a, b)
	service := upstream(t, "shop").URL
	w.run("meshgw", "routes", "apply", w.routeFile("routes.yaml", "/", service), "--admin", a.listen.Admin, "--wait", "all")

	var promoter sync.WaitGroup
	defer promoter.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	promoter.Go(func() {
		for loop.Pause(ctx, 200*time.Millisecond) {
			_, _ = w.try("meshgw", "routes", "trial", "promote", "--admin", a.listen.Admin) // fails between the trials
		}
	})
	trial := []string{"--trial", "5%", "--wait", "all", "--admin", a.listen.Admin}
	w.run("meshgw", append([]string{"routes", "apply", w.routeFile("1.yaml", "/1", service)}, trial...)...)
	b.limitFileSize(0)
	w.wantLate(append([]string{"routes", "apply", w.routeFile("2.yaml", "/2", service), "--timeout", "8s"}, trial...)...)
	b.limitFileSize(unix.RLIM_INFINITY)
}

func TestAWaitGivesUpOnAFailedNodeUnlessItHasATimeout(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("first")
	b := w.start("second", "--join", a.listen.Gossip)
	allSee(t, a, b)
	b.kill()
	eventually(t, "the node has failed", func() error { return a.sees("first") })
	for _, command := range w.waitingChanges("1", a) {
		began := time.Now()
		w.wantLate(command...)
		if took := time.Since(began); took >= 30*time.Second {
			t.Errorf("%s waited for the whole default timeout: %v", command[:2], took)
		}
		began = time.Now()
		w.wantLate(append(command, "--timeout", "1s")...)
		if took := time.Since(began); took < time.Second {
			t.Errorf("%s gave up after %v, before its timeout", command[:2], took)
		}
	}
}
