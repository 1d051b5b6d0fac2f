//go:build root

package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/rig"
)

var starts = flag.Int("starts", sized(3, 100), "meshes that are started, one after the other")

// soonWhole is how soon after its last node has been started a mesh is whole.
const soonWhole = 5 * time.Second

// Three nodes start in any order, and their only seed is a name that stands for all
// of them, as that of a headless service does.
func TestNamespaceOfNodesWithOneNameForAllSeeds(t *testing.T) {
	var all []time.Duration
	for i := range *starts {
		t.Run(fmt.Sprint(i+1), func(t *testing.T) { all = append(all, startByOneName(t)) })
	}
	if len(all) < *starts {
		return // it has failed
	}
	slices.Sort(all)
	late := 0
	for _, took := range all {
		if took > soonWhole {
			late++
		}
	}
	t.Logf("%d starts: whole after %v (median), %v (slowest) from the start of the last node; %d took more than %v",
		len(all), all[len(all)/2].Round(time.Millisecond), all[len(all)-1].Round(time.Millisecond), late, soonWhole)
	if full() && late > 0 {
		t.Errorf("%d meshes took more than %v to form", late, soonWhole)
	}
}

// startByOneName starts a mesh, and returns how long after its last node it is whole.
func startByOneName(t *testing.T) time.Duration {
	t.Helper()
	w := newWorld(t)
	subnet := fmt.Sprintf("127.%d.%d.", 64+rand.N(128), rand.N(256))
	hosts := w.save("hosts", fmt.Appendf(nil, "127.0.0.1 localhost\n%[1]s1 mesh.test\n%[1]s2 mesh.test\n%[1]s3 mesh.test\n", subnet))
	var nodes []*process
	var last time.Time
	for _, i := range rand.Perm(3) {
		time.Sleep(rand.N(time.Second))
		last = time.Now()
		nodes = append(nodes, w.launchWith(fmt.Sprintf("n%d", i+1), mounted(`mount --bind "$0" /etc/hosts`, hosts), "--bind", fmt.Sprintf("%s%d:7946", subnet, i+1), "--join", "mesh.test", "--profile", "lan"))
	}
	for _, n := range nodes {
		n.waitReady()
	}
	allSee(t, nodes...)
	return time.Since(last)
}

// mounted runs a process after a command that mounts path for it alone.
func mounted(mount, path string) func(*process) {
	return func(p *process) {
		inside := append([]string{"-m", "sh", "-c", mount + ` && exec "$@"`, path, filepath.Join(bin, "meshgw")}, p.cmd.Args[1:]...)
		own := exec.Command("unshare", inside...)
		own.SysProcAttr = p.cmd.SysProcAttr
		p.cmd = own
	}
}

// Linux mounts a disk that fails again as read-only.
func TestNamespaceOfANodeWhoseDiskIsReadOnly(t *testing.T) {
	w := newWorld(t)
	routes := w.save("routes.yaml", []byte("routes: [{name: r, match: [{path: /r}], respond: {status: 200, body: kept}}]"))
	w.start("a", "--routes", routes).kill()
	readOnly := mounted(`mount --bind "$0" "$0" && mount -o remount,bind,ro "$0"`, filepath.Join(w.dir, "a"))
	for _, args := range [][]string{nil, {"--routes", routes}} {
		a := w.launchWith("a", readOnly, args...)
		a.waitReady()
		if err := a.answers("/r", "kept"); err != nil {
			t.Error(err)
		}
		a.finds(t, api.CheckLoad, []string{"a"}, "read-only file system")
		a.kill()
	}
}

// A node that listens on all addresses starts before its lease has come, and gets
// another one while it runs.
func TestNamespaceOfANodeWhoseAddressChanges(t *testing.T) {
	l := newLAN(t, 2, "--bind", ":7946")
	a, b := l.hosts[0], l.hosts[1]
	seeAlive(t, 2, a, b)
	isAt := func(ip string) func() error {
		return func() error {
			s, err := a.status()
			if err != nil {
				return err
			}
			for _, m := range s.Members {
				if m.Name == b.name && m.Status == api.MemberAlive && m.Address == ip+":7946" {
					return nil
				}
			}
			return fmt.Errorf("%+v", s.Members)
		}
	}
	another := strings.TrimSuffix(b.IP, "2") + "77"
	change := func(action, ip string) {
		t.Helper()
		if err := rig.IP("-n " + b.Space + " addr " + action + " " + ip + "/24 dev " + rig.Device); err != nil {
			t.Fatal(err)
		}
	}
	change("del", b.IP)
	change("add", another)
	eventually(t, "b is known at its new address", isAt(another))

	b.kill()
	change("del", another)
	l.start(b)
	time.Sleep(2 * time.Second)
	change("add", b.IP)
	eventually(t, "b is known at its first address again", isAt(b.IP))
}
