package e2e

import (
	"strings"
	"testing"
)

func TestMaintenanceClosesAHostOnAllNodes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a", "--routes", w.save("routes.yaml", []byte("routes: [{name: all, respond: {status: 200}}, {name: cart, match: [{path: /cart}], respond: {status: 200}}]")))
	b := w.start("b", "--join", a.listen.Gossip)
	allSee(t, a, b)
	serve(t, a, b)
	meshgw := func(at *process, want string, args ...string) {
		t.Helper()
		if out, _ := w.try("meshgw", append(args, "--admin", at.listen.Admin)...); !strings.Contains(out, want) {
			t.Fatalf("%v: got %q, want %q in it", args, out, want)
		}
	}
	answer := func(status int, nodes ...*process) { // without waiting, because the commands wait for all nodes
		t.Helper()
		for _, p := range nodes {
			if got, err := p.get("/cart"); err != nil || got.status != status {
				t.Fatalf("%s: got %d and %v, want %d", p.name, got.status, err, status)
			}
		}
	}

	meshgw(b, "* is in maintenance mode on 2 nodes", "maintenance", "on", "*", "-m", "new disks")
	answer(503, a, b)
	meshgw(a, "new disks", "maintenance", "list")
	meshgw(a, "maintenance", "status")
	meshgw(a, "gets 503, because * is in maintenance mode", "routes", "explain", "GET", "/")
	meshgw(a, "* is in maintenance mode", "doctor")
	w.run("meshgw", "doctor", "--admin", a.listen.Admin) // it passes

	a.kill()
	b.kill()
	a = w.start("a")
	answer(503, a)
	c := w.start("c", "--join", a.listen.Gossip)
	answer(503, c)

	meshgw(c, "except for clients in 127.0.0.0/8", "maintenance", "on", "*", "--allow", "127.0.0.0/8")
	answer(200, a, c)
	meshgw(c, "is in maintenance mode", "maintenance", "on", "*")
	answer(503, a, c)
	meshgw(a, "has ended on 2 nodes", "maintenance", "off", "*")
	answer(200, a, c)
	meshgw(a, "is not in maintenance mode", "maintenance", "off", "*")
}
