//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/test/rig"
)

const (
	httpPort  = "8080" // the port at which nodes and endpoints take requests
	adminPort = "9901"
)

// machine is a host with its process: a node, an endpoint or a load balancer.
type machine struct {
	name string
	rig.Host
	*rig.Process // the latest process; nil before the first start

	command []string
	admin   *api.Client // nil for an endpoint
	log     string      // the path of the log file
	frozen  bool

	// distance delays the packets for other regions. It is nil if the scenario has no distances.
	distance *rig.Delay

	// port is the port for clients. If it is empty, httpPort is used.
	port string
	// balanced is the URL of the load balancer's health check. If it is empty, the admin port's /readyz is used.
	balanced string

	// received is the file in which an endpoint records its requests. It is empty for other machines.
	received string

	isBalancer bool
	servers    []*machine // the nodes behind a balancer
}

func (m *machine) http() string { return net.JoinHostPort(m.IP, cmp.Or(m.port, httpPort)) }

// region returns the first part of a name such as eu-1.
func (m *machine) region() string {
	region, _, _ := strings.Cut(m.name, "-")
	return region
}

// launch starts the process, and does not wait until it accepts connections.
func (m *machine) launch() error {
	if m.Running() {
		return fmt.Errorf("%s runs already", m.name)
	}
	log, err := os.OpenFile(m.log, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	words := m.Command(m.command...)
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if m.Process, err = rig.Start(cmd); err != nil {
		return fmt.Errorf("start %s: %w", m.name, err)
	}
	return nil
}

// answers waits until the process takes connections at its HTTP port.
func (m *machine) answers(ctx context.Context) error {
	for {
		c, err := net.DialTimeout("tcp", m.http(), 100*time.Millisecond)
		if err == nil {
			return c.Close()
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s does not answer: %w; see %s", m.name, err, m.log)
		case <-m.Ended():
			return fmt.Errorf("%s ended: %w; see %s", m.name, m.Err(), m.log)
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// status asks a node for its whole state.
func (w *scenarioRun) status(m *machine) (s api.Status, err error) {
	if m.admin == nil {
		return s, fmt.Errorf("%s is no node", m.name)
	}
	ctx, cancel := w.withTimeout(2 * time.Second)
	defer cancel()
	return m.admin.Status(ctx)
}

// nodeCommand returns the command that starts a node.
func (w *scenarioRun) nodeCommand(m *machine, a args) ([]string, error) {
	build, err := w.binary(a.options["build"])
	if err != nil {
		return nil, err
	}
	called := cmp.Or(a.options["name"], m.name)
	cert := w.path(m.name + ".pem")
	key := w.path(m.name + "-key.pem")
	issue := []string{
		"cert", "node", called,
		"--ca", w.path("ca.pem"),
		"--ca-key", w.path("ca-key.pem"),
		"--out", cert,
		"--out-key", key,
	}
	if err := rig.Run("", build, issue...); err != nil {
		return nil, err
	}
	command := []string{
		build, "agent",
		"--node", called,
		"--data-dir", w.path(m.name),
		"--allow-chaos",
		"--admin", net.JoinHostPort(m.IP, adminPort),
		"--admin-tokens", w.path("tokens"),
		"--bind", m.IP + ":7946",
		"--keyring", w.path("keyring.json"),
		"--mesh", m.IP + ":7443",
		"--mesh-ca", w.path("ca.pem"),
		"--mesh-cert", cert,
		"--mesh-key", key,
		"--drain", "1s",
		"--drain-finish", "10s",
		"--access-log", "errors",
		"--log-format", "json",
	}
	if region := a.options["region"]; region != "" {
		command = append(command, "--region", region)
	}
	for _, seed := range w.seeds {
		command = append(command, "--join", seed)
	}
	return append(command, a.flags...), nil
}

// endpointCommand returns the command that starts an endpoint.
func (w *scenarioRun) endpointCommand(m *machine, a args) ([]string, error) {
	hold, err := a.duration("hold", 0)
	if err != nil {
		return nil, err
	}
	failEvery, err := strconv.ParseUint(cmp.Or(a.options["fail-every"], "0"), 10, 64)
	if err != nil {
		return nil, err
	}
	workers, err := strconv.Atoi(cmp.Or(a.options["workers"], "0"))
	if err != nil {
		return nil, err
	}
	hitPercent, err := strconv.ParseUint(strings.TrimSuffix(cmp.Or(a.options["hits"], "0"), "%"), 10, 64)
	if err != nil {
		return nil, err
	}
	m.received = w.path(m.name + ".requests")
	endpoint := rig.Endpoint{
		Seen:       m.received,
		Addr:       m.http(),
		Name:       m.name,
		Hold:       hold,
		FailEvery:  failEvery,
		Workers:    workers,
		HitPercent: hitPercent,
	}
	return endpoint.Command()
}

// logContains reports whether the log of m has a line with text.
func (m *machine) logContains(text string) error {
	data, err := os.ReadFile(m.log)
	if err == nil && !strings.Contains(string(data), text) {
		err = fmt.Errorf("%s does not log %q", m.name, text)
	}
	return err
}

// path returns the path of a file in the run's directory.
func (w *scenarioRun) path(name string) string { return filepath.Join(w.dir, name) }
