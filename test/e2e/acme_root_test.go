//go:build root

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/test/rig"
)

// ownNetwork runs the test in a process with a network of its own, which has only loopback. It
// returns true in that process. All ports are free there, and nothing outside can be reached.
func ownNetwork(t *testing.T) bool {
	t.Helper()
	const variable = "MESHGW_E2E_OWN_NETWORK"
	if os.Getenv(variable) != "" {
		return true
	}
	cmd := exec.Command("unshare", "--net", "sh", "-c", `ip link set lo up && exec "$0" "$@"`, os.Args[0], "-test.run", "^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), variable+"=1", binVariable+"="+bin)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
	return false
}

// isolate drops the gossip of nodes, so that each is alone.
func isolate(t *testing.T, nodes []*process) {
	t.Helper()
	var ports []string
	for _, p := range nodes {
		_, port, _ := strings.Cut(p.listen.Gossip, ":")
		ports = append(ports, port)
	}
	rule := fmt.Sprintf("table inet split { chain in { type filter hook input priority 0; meta l4proto { tcp, udp } th dport { %s } drop; }; }", strings.Join(ports, ", "))
	if err := rig.Run(rule, "nft", "-f", "-"); err != nil {
		t.Fatal(err)
	}
}

// The authority asks any node, also while it cannot ask the one that has the answer.
func TestNamespaceSplitOfAMinuteCausesNoSecondCertificate(t *testing.T) {
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	w := newWorld(t)
	a := w.startAuthority(3, time.Hour, "PEBBLE_VA_NOSLEEP=0", "PEBBLE_VA_SLEEPTIME=2")
	nodes := []*process{w.start("a", a.flags(0)...)}
	for i, name := range []string{"b", "c"} {
		nodes = append(nodes, w.start(name, append(a.flags(i+1), "--join", nodes[0].listen.Gossip)...))
	}
	allSee(t, nodes...)
	names := make([]string, 24)
	for i := range names {
		names[i] = fmt.Sprintf("n%d.example", i)
	}
	w.run("meshgw", "routes", "apply", "--wait", "all", "--admin", "http://"+nodes[0].listen.Admin, w.hostsFile(names, upstream(t, "shop").URL))
	issued := func() int { return strings.Count(a.log.String(), "Issued certificate") }
	eventually(t, "orders are under way", func() error {
		if issued() == 0 {
			return errors.New("no certificate yet")
		}
		return nil
	})
	before, placed := issued(), a.orders()
	isolate(t, nodes)
	time.Sleep(time.Minute)
	t.Logf("%d certificates by %d orders before the split, %d by %d after it", before, placed, issued(), a.orders())
	if err := rig.Run("", "nft", "delete", "table", "inet", "split"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "every node serves every name", func() error { return a.served(names, nodes...) })
	// A refused order takes two, one for each kind of challenge, and each name is tried once more.
	if issued() != len(names) || a.orders() > 4*len(names) {
		t.Errorf("%d certificates by %d orders for %d names", issued(), a.orders(), len(names))
	}
}
