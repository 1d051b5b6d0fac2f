//go:build root

package e2e

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

func TestADiskThatDoesNotAnswerHoldsUpNobody(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	behind := []string{"--trusted-proxies", "127.0.0.1/32"}
	a := w.start("a", behind...)
	disk := w.mountDisk("b")
	b := w.start("b", append(behind, "--join", a.listen.Gossip)...)
	allSee(t, a, b)
	table := func(status int) string {
		return w.save("routes.yaml", fmt.Appendf(nil, `routes: [{name: all, limits: [paced, long], respond: {status: %d}}]
limits: [{name: paced, rate: 20/s, burst: 1, wait: 500ms}, {name: long, rate: 100000/d}]
`, status))
	}
	w.run("meshgw", "routes", "apply", table(200), "--admin", "http://"+a.listen.Admin, "--wait", "all")
	answersFor(t, "192.0.2.1", 200, a, b)
	disk.run("fsfreeze", "--freeze", disk.path)
	before := disk.snapshots()
	// What is charged to the long limit is saved every ten seconds, all by itself.
	for began := time.Now(); time.Since(began) < 12*time.Second; time.Sleep(50 * time.Millisecond) {
		if status, err := b.statusFor("192.0.2.1"); err != nil || (status != 200 && status != 429) {
			t.Fatalf("status %d, %v", status, err)
		}
	}
	for _, client := range []string{"192.0.2.7", "192.0.2.8"} { // the second comes while the first is saved
		w.run("meshgw", "ban", "add", client, "--for", "1h", "--admin", "http://"+a.listen.Admin)
		answersFor(t, client, 403, b)
	}
	w.run("meshgw", "routes", "apply", table(201), "--admin", "http://"+a.listen.Admin)
	answersFor(t, "192.0.2.1", 201, b)
	if _, err := b.status(); err != nil {
		t.Error(err)
	}
	if !maps.Equal(disk.snapshots(), before) {
		t.Fatal("the frozen disk has accepted a write")
	}
	disk.run("fsfreeze", "--unfreeze", disk.path)
	eventually(t, "all is on disk", func() error {
		for name, content := range disk.snapshots() {
			if content == before[name] {
				return fmt.Errorf("%s has not changed", name)
			}
		}
		return nil
	})
}

// freezableDisk is a file system on a loop device. While it is frozen, every write to it waits.
type freezableDisk struct {
	t    *testing.T
	path string
}

// mountDisk gives the data directory of a node a file system of its own.
func (w *world) mountDisk(node string) freezableDisk {
	w.t.Helper()
	d := freezableDisk{w.t, filepath.Join(w.dir, node)}
	if err := os.Mkdir(d.path, 0o700); err != nil {
		w.t.Fatal(err)
	}
	image := d.path + ".ext4"
	d.run("mkfs.ext4", "-q", image, "32M")
	d.run("mount", "-o", "loop", image, d.path)
	w.t.Cleanup(func() { d.run("umount", "--lazy", d.path) })
	// A node cannot even be killed while it waits for the disk, so the disk thaws before the nodes are stopped.
	context.AfterFunc(w.t.Context(), func() { _ = exec.Command("fsfreeze", "--unfreeze", d.path).Run() })
	return d
}

func (d freezableDisk) run(program string, args ...string) {
	d.t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

// snapshots returns the content of the files that the test changes. A missing file is empty.
func (d freezableDisk) snapshots() map[string]string {
	contents := map[string]string{}
	for _, name := range []string{"routes.snapshot", "bans.snapshot", "limits.snapshot"} {
		data, _ := os.ReadFile(filepath.Join(d.path, name))
		contents[name] = string(data)
	}
	return contents
}
