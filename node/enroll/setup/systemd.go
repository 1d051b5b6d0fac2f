package setup

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

const (
	unit           = "meshgw.service"
	serviceDataDir = "/var/lib/meshgw" // the StateDirectory of the unit

	queryTimeout = 30 * time.Second
	jobTimeout   = 90 * time.Second // longer than the unit's TimeoutStopSec
	// bootTimeout is short, because systemd may start the node only after the unit that runs this command has ended.
	bootTimeout = 20 * time.Second
)

var errNoAnswer = errors.New("systemd has not finished")

// systemctl runs a command and returns its output. After the timeout, a job of the command stays in systemd's queue.
func systemctl(ctx context.Context, timeout time.Duration, args ...string) (string, error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(limited, "systemctl", args...)
	cmd.WaitDelay = time.Second
	printed, err := cmd.CombinedOutput()
	out := strings.TrimSpace(string(printed))
	switch {
	case err == nil:
		return out, nil
	case limited.Err() != nil && ctx.Err() == nil:
		return out, fmt.Errorf("systemctl %s: %w after %s", strings.Join(args, " "), errNoAnswer, timeout)
	}
	return out, fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, out)
}

// serviceConfig returns the settings file with which systemd runs a node, or "" if there is no such unit.
func serviceConfig(ctx context.Context) (string, error) {
	out, err := systemctl(ctx, queryTimeout, "show", "--property=ExecStart", unit)
	if errors.Is(err, errNoAnswer) { // other errors mean that systemd does not run here
		return "", err
	}
	if match := regexp.MustCompile(`--config[ =](/\S+)`).FindStringSubmatch(out); match != nil {
		return filepath.Clean(match[1]), nil
	}
	return "", nil
}

func (m *machine) stop(ctx context.Context) error {
	if m.HasService {
		if _, err := systemctl(ctx, jobTimeout, "stop", unit); err != nil {
			return err
		}
	}
	return m.checkStopped()
}

// restart makes a running node use changed settings.
func (m *machine) restart(ctx context.Context) error {
	if !m.HasService || m.options.NoStart {
		m.note("Restart the node, so that it uses the new settings.")
		return nil
	}
	_, err := systemctl(ctx, jobTimeout, "try-restart", unit)
	return err
}

func (m *machine) start(ctx context.Context) (Result, error) {
	if !m.HasService || m.options.NoStart {
		m.Started = m.isRunning()
		return m.Result, nil
	}
	// This query fails in every state but "running".
	state, _ := systemctl(ctx, queryTimeout, "is-system-running")
	isBooting := state == "starting" || state == "initializing"
	timeout := jobTimeout
	if isBooting {
		timeout = bootTimeout
	}
	_, err := systemctl(ctx, timeout, "enable", "--now", unit)
	switch {
	case err == nil:
		m.Started = true
	case isBooting && errors.Is(err, errNoAnswer):
		m.Queued = true
	default:
		return m.Result, fmt.Errorf("the node is set up, but it did not start. 'journalctl -u meshgw' shows why\n%w",
			err)
	}
	return m.Result, nil
}
