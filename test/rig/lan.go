package rig

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
)

// A LAN is one bridge with a network namespace for each host, and what is wrong between them.
// Cuts and losses are nftables rules where packets arrive. It needs root, iproute2 and nftables.
type LAN struct {
	id     string
	bridge string
	prefix string // of addresses: a.b.c.
	hosts  []Host
	faults
}

// faults is what is wrong in a LAN.
type faults struct {
	cuts    map[[2]string]bool // from one address to another
	loss    map[string]int     // percent of what arrives at an address
	onlyUDP bool               // loss concerns only UDP
}

// A Host is a network namespace in a LAN.
type Host struct {
	Space  string // name of the namespace
	IP     string
	bridge string // name of its link's end at the bridge
}

// Device is the name of each host's network interface.
const Device = "lan0"

// Command returns the command that runs words at the host.
func (h Host) Command(words ...string) []string {
	return append([]string{"ip", "netns", "exec", h.Space}, words...)
}

// Run runs a command of the system, and returns what it prints as an error if it fails.
func Run(stdin, name string, words ...string) error {
	cmd := exec.Command(name, words...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, strings.Join(words, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

// IP runs commands of iproute2, in order.
func IP(commands ...string) error {
	for _, c := range commands {
		if err := Run("", "ip", strings.Fields(c)...); err != nil {
			return err
		}
	}
	return nil
}

var lans atomic.Int32

// NewLAN makes the bridge. This process is on it too, at .254.
func NewLAN() (*LAN, error) {
	n := int(lans.Add(1))
	id := fmt.Sprintf("%d%c", os.Getpid(), 'a'+n%26)
	subnet := os.Getpid()*16 + n
	l := &LAN{id: id, bridge: "mgb" + id, prefix: fmt.Sprintf("10.%d.%d.", 100+subnet/250%100, subnet%250)}
	l.reset()
	return l, IP("link add "+l.bridge+" type bridge", "addr add "+l.prefix+"254/24 dev "+l.bridge, "link set "+l.bridge+" up")
}

func (l *LAN) reset() { l.faults = faults{cuts: map[[2]string]bool{}, loss: map[string]int{}} }

// Add makes a host.
func (l *LAN) Add() (Host, error) {
	n := len(l.hosts) + 1
	h := Host{Space: fmt.Sprintf("mgn%s-%d", l.id, n), IP: fmt.Sprintf("%s%d", l.prefix, n), bridge: fmt.Sprintf("mgo%s-%d", l.id, n)}
	inner := fmt.Sprintf("mgi%s-%d", l.id, n)
	l.hosts = append(l.hosts, h)
	return h, IP("netns add "+h.Space,
		"link add "+h.bridge+" type veth peer name "+inner,
		"link set "+h.bridge+" master "+l.bridge+" up",
		"link set "+inner+" netns "+h.Space,
		"-n "+h.Space+" link set "+inner+" name "+Device,
		"-n "+h.Space+" addr add "+h.IP+"/24 dev "+Device,
		"-n "+h.Space+" link set "+Device+" up",
		"-n "+h.Space+" link set lo up")
}

// Remove takes everything away, as far as it can. The links go first, by name: with their
// namespace they would go when the kernel finds the time, and the next LAN may want their names.
func (l *LAN) Remove() {
	for _, h := range l.hosts {
		_ = IP("link del " + h.bridge)
	}
	for _, h := range l.hosts {
		_ = IP("netns del " + h.Space)
	}
	_ = IP("link del " + l.bridge)
}

// Cut drops what the hosts of from send to those of to.
func (l *LAN) Cut(from, to []Host) error {
	for _, a := range from {
		for _, b := range to {
			l.cuts[[2]string{a.IP, b.IP}] = true
		}
	}
	return l.apply()
}

// Lose drops a percentage of what arrives at hosts, or only of the UDP packets.
func (l *LAN) Lose(percent int, onlyUDP bool, at ...Host) error {
	l.onlyUDP = onlyUDP
	for _, h := range at {
		l.loss[h.IP] = percent
	}
	return l.apply()
}

// Heal ends all cuts and losses.
func (l *LAN) Heal() error {
	l.reset()
	return l.apply()
}

// apply puts the cuts and losses into force.
func (l *LAN) apply() error {
	for _, h := range l.hosts {
		if err := Run(l.rules(h), "ip", "netns", "exec", h.Space, "nft", "-f", "-"); err != nil {
			return err
		}
	}
	return nil
}

// rules are the nftables rules of a host.
func (l *LAN) rules(h Host) string {
	var rules strings.Builder
	rules.WriteString("table inet chaos\ndelete table inet chaos\ntable inet chaos {\n chain in {\n  type filter hook input priority 0;\n")
	for pair := range l.cuts {
		if pair[1] == h.IP {
			fmt.Fprintf(&rules, "  ip saddr %s drop\n", pair[0])
		}
	}
	if loss := l.loss[h.IP]; loss > 0 {
		of := ""
		if l.onlyUDP {
			of = "meta l4proto udp "
		}
		fmt.Fprintf(&rules, "  iifname %s %snumgen random mod 100 < %d drop\n", Device, of, loss)
	}
	rules.WriteString(" }\n}\n")
	return rules.String()
}
