//go:build root

package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/rig"
)

// These tests put each node into a network namespace of its own. They need root, iproute2
// and nftables:
//
//	go test -tags root -run Namespace ./test/e2e

// A host is a node in its own network namespace.
type host struct {
	*process
	rig.Host
}

// A lan is hosts that reach each other.
type lan struct {
	*rig.LAN
	w     *world
	hosts []*host
	args  []string // of every agent besides
}

func newLAN(t *testing.T, count int, args ...string) *lan {
	t.Helper()
	network, err := rig.NewLAN()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(network.Remove)
	l := &lan{LAN: network, w: newWorld(t), args: args}
	for range count {
		at, err := l.Add()
		if err != nil {
			t.Fatal(err)
		}
		h := &host{Host: at}
		l.hosts = append(l.hosts, h)
		l.start(h)
	}
	return l
}

// start runs the agent of a host on its default ports, seeded by the first host.
func (l *lan) start(h *host) {
	l.w.t.Helper()
	name := h.Space
	words := h.Command(append([]string{
		filepath.Join(bin, "meshgw"), "agent", "--node", name,
		"--data-dir", filepath.Join(l.w.dir, name), "--ready-file", filepath.Join(l.w.dir, name+".ready"), "--keyring", l.w.keyring,
		"--bind", h.IP + ":7946", "--join", l.hosts[0].IP, "--log-format", "json", "--config", l.w.settings(),
	}, l.args...)...)
	h.process = &process{w: l.w, name: name, cmd: exec.Command(words[0], words[1:]...)}
	h.run()
	h.waitReady()
}

// meshgw runs a command at the host: the admin port listens on its loopback.
func (h *host) meshgw(args ...string) ([]byte, error) {
	words := h.Command(append([]string{filepath.Join(bin, "meshgw")}, args...)...)
	return exec.Command(words[0], words[1:]...).Output()
}

func (h *host) status() (s api.Status, err error) {
	out, err := h.meshgw("status", "-o", "json")
	if err != nil {
		return s, err
	}
	return s, json.Unmarshal(out, &s)
}

// seeAlive waits until every host sees exactly count members alive.
func seeAlive(t *testing.T, count int, hosts ...*host) {
	t.Helper()
	seeAliveWithin(t, patience, count, hosts...)
}

func seeAliveWithin(t *testing.T, within time.Duration, count int, hosts ...*host) {
	t.Helper()
	eventuallyWithin(t, within, fmt.Sprintf("%d hosts see %d alive", len(hosts), count), func() error {
		for _, h := range hosts {
			s, err := h.status()
			if err != nil {
				return err
			}
			alive := 0
			for _, m := range s.Members {
				if m.Status == api.MemberAlive {
					alive++
				}
			}
			if alive != count {
				return fmt.Errorf("%s sees %d", h.name, alive)
			}
		}
		return nil
	})
}

// cut drops what hosts send to others.
func (l *lan) cut(from, to []*host) {
	l.w.t.Helper()
	if err := l.Cut(places(from), places(to)); err != nil {
		l.w.t.Fatal(err)
	}
}

func (l *lan) heal() {
	l.w.t.Helper()
	if err := l.Heal(); err != nil {
		l.w.t.Fatal(err)
	}
}

func places(hosts []*host) (all []rig.Host) {
	for _, h := range hosts {
		all = append(all, h.Host)
	}
	return all
}

func TestNamespaceOfALinkThatIsCut(t *testing.T) {
	t.Parallel()
	l := newLAN(t, 3)
	seeAlive(t, 3, l.hosts...)
	a, b, c := l.hosts[:1], l.hosts[1:2], l.hosts[2]
	finds := func(what string) {
		t.Helper()
		eventuallyWithin(t, 60*time.Second, "doctor finds that "+what, func() error {
			out, err := c.meshgw("doctor")
			if exitCode(err) != 1 || !strings.Contains(string(out), what) {
				return fmt.Errorf("exit %d: %s", exitCode(err), out)
			}
			t.Logf("%s", out)
			return nil
		})
	}
	l.cut(a, b)
	finds(fmt.Sprintf("packets from %s do not reach %s, but packets from %s reach %s: the link works only one way", a[0].name, b[0].name, b[0].name, a[0].name))
	l.cut(b, a)
	finds(fmt.Sprintf("%s and %s cannot reach each other by UDP", a[0].name, b[0].name))
	seeAlive(t, 3, l.hosts...) // who reaches a third is alive
}
