//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/meshgw/meshgw/test/rig"
)

// cut stops what some machines send to others, one way or both.
func (w *scenarioRun) cut(words []string) error {
	hasArrow := len(words) == 3 && (words[1] == "->" || words[1] == "<->")
	if !hasArrow {
		return errors.New("want NAMES -> NAMES or NAMES <-> NAMES")
	}
	from, err := w.find(strings.Split(words[0], ",")...)
	to, bad := w.find(strings.Split(words[2], ",")...)
	if err := errors.Join(err, bad); err != nil {
		return err
	}
	if words[1] == "<->" {
		err = w.lan.Cut(hosts(to), hosts(from))
	}
	return errors.Join(err, w.lan.Cut(hosts(from), hosts(to)))
}

func hosts(machines []*machine) (all []rig.Host) {
	for _, m := range machines {
		all = append(all, m.Host)
	}
	return all
}

func (w *scenarioRun) lose(words []string) error {
	a := parseArgs(words)
	if len(a.names) < 2 {
		return errors.New("want a percentage and names")
	}
	percent, err := strconv.Atoi(strings.TrimSuffix(a.names[0], "%"))
	if err != nil {
		return err
	}
	at, err := w.find(a.names[1:]...)
	return errors.Join(err, w.lan.Lose(percent, a.options["of"] == "udp", hosts(at)...))
}

func (w *scenarioRun) delay(words []string) error {
	a := parseArgs(words)
	by, err := time.ParseDuration(a.options["by"])
	if err != nil {
		return err
	}
	return w.each(a.names, func(m *machine) error {
		if old := w.delays[m.name]; old != nil {
			old.End()
		}
		w.delays[m.name], err = m.Delay(by)
		return err
	})
}

func (w *scenarioRun) heal([]string) error {
	for name, d := range w.delays {
		d.End()
		delete(w.delays, name)
	}
	return w.lan.Heal()
}

// filler is the file that takes what is left of a node's disk.
func (w *scenarioRun) filler(m *machine) string { return filepath.Join(w.path(m.name), "filler") }

func (w *scenarioRun) fill(words []string) error {
	return w.each(words, func(m *machine) error {
		var of unix.Statfs_t
		if err := unix.Statfs(w.path(m.name), &of); err != nil {
			return err
		}
		if of.Type != unix.TMPFS_MAGIC || of.Blocks*uint64(of.Bsize) > 64<<20 {
			return fmt.Errorf("the disk of %s has no size of its own", m.name)
		}
		f, err := os.Create(w.filler(m))
		for err == nil {
			_, err = f.Write(make([]byte, 512))
		}
		if errors.Is(err, unix.ENOSPC) {
			err = nil
		}
		return errors.Join(err, f.Close())
	})
}

func (w *scenarioRun) empty(words []string) error {
	return w.each(words, func(m *machine) error { return os.Remove(w.filler(m)) })
}

// fds bounds the file descriptors of a running process, as ulimit does.
func (w *scenarioRun) fds(words []string) error {
	n, err := strconv.ParseUint(words[1], 10, 32)
	if err != nil {
		return err
	}
	return w.each(words[:1], func(m *machine) error {
		var was unix.Rlimit
		if err := unix.Prlimit(m.PID(), unix.RLIMIT_NOFILE, nil, &was); err != nil {
			return err
		}
		return unix.Prlimit(m.PID(), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: n, Max: was.Max}, nil)
	})
}
