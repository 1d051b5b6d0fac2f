//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/sched/loop"
)

// verb is a kind of step.
type verb struct {
	least        int // words that it needs
	usage, about string
	do           func(*scenarioRun, []string) error
}

func verbs() map[string]verb {
	return map[string]verb{
		"node":           {1, "node NAME... [region=R] [disk=SIZE] [build=TAG|release] [name=N] [--FLAG...]", "nodes, up once they serve", (*scenarioRun).node},
		"launch":         {1, "launch NAME [as node]", "a node, not waited for", (*scenarioRun).launchNode},
		"endpoint":       {1, "endpoint NAME... [hold=50ms]", "HTTP servers that say their name", (*scenarioRun).endpoint},
		"apply":          {2, "apply NODE FILE... [--FLAG...]", "routes of files below, by meshgw routes apply", (*scenarioRun).apply},
		"meshgw":         {2, "meshgw NODE ARGS...", "a command against a node", (*scenarioRun).meshgw},
		"edits":          {1, "edits N at=NODE to=NODES [p99=2s]", "edits one after the other, measured until all serve each", (*scenarioRun).edits},
		"load":           {1, "load NAME to=NODES rate=N [method=GET] [path=/] [timeout=20s]", "requests, as behind a load balancer", (*scenarioRun).load},
		"count":          {1, "count LOAD", "what became of it since the last count", (*scenarioRun).count},
		"end":            {1, "end LOAD", "ends it", (*scenarioRun).endLoad},
		"slow-clients":   {1, "slow-clients NODE count=N", "clients that send a byte a second, or read none", (*scenarioRun).slowClients},
		"sleep":          {1, "sleep D", "", (*scenarioRun).sleep},
		"kill":           {1, "kill NAME...", "kill -9, all at once", (*scenarioRun).kill},
		"stop":           {1, "stop NODE...", "as an operator does; the exit code has to be 0", (*scenarioRun).stop},
		"start":          {1, "start NAME... [within=1s] [build=TAG|release]", "again, until each answers", (*scenarioRun).start},
		"freeze":         {1, "freeze NAME...", "SIGSTOP", (*scenarioRun).freeze},
		"thaw":           {0, "thaw", "SIGCONT, to all that are frozen", (*scenarioRun).thaw},
		"freeze-checker": {1, "freeze-checker ENDPOINT", "SIGSTOP, to a node that checks it", (*scenarioRun).freezeChecker},
		"cut":            {3, "cut NAMES -> NAMES, or <->", "what the first send to the second", (*scenarioRun).cut},
		"lose":           {2, "lose PERCENT NAME... [of=udp]", "of what arrives there", (*scenarioRun).lose},
		"delay":          {1, "delay NAME... by=80ms", "all that they send", (*scenarioRun).delay},
		"heal":           {0, "heal", "ends cuts, losses and delays", (*scenarioRun).heal},
		"clock":          {2, "clock NODE OFFSET", "has its wall clock wrong by that", (*scenarioRun).clock},
		"fill":           {1, "fill NODE", "its disk, which has to have a size", (*scenarioRun).fill},
		"empty":          {1, "empty NODE", "what fill wrote", (*scenarioRun).empty},
		"fds":            {2, "fds NODE N", "file descriptors that it may open", (*scenarioRun).fds},
		"hang":           {1, "hang ENDPOINT...", "takes requests and never answers, but its check; again to end it", (*scenarioRun).hang},
		"deploy":         {1, "deploy NODE...", "nodes by the commands and files of docs/own-ca.md; REGION-N in their region", (*scenarioRun).deploy},
		"run":            {3, "run PAGE NODE [!] COMMAND", "a command of a page of docs, as typed at the node; with ! it has to say no", (*scenarioRun).run},
		"shell":          {2, "shell NODE COMMAND", "any other command, at the node", (*scenarioRun).shell},
		"renew":          {1, "renew NODE...", "another machine for a node that was deployed: an empty disk, and the keyring as it is now", (*scenarioRun).renew},
		"deed":           {1, "deed TEXT", "begins what is told at the end: requests that failed, who told of it; \"long\" before it: not with --short", (*scenarioRun).begin},
		"told":           {3, "told D NODE TEXT", "the doctor there finds it in time, and the command that it names works", (*scenarioRun).told},
		"within":         {2, "within D CONDITION", "waits for it, that long at most", (*scenarioRun).within},
		"always":         {2, "always D CONDITION", "it has to hold all that time", (*scenarioRun).always},
		"require":        {1, "require CONDITION", "it has to hold now", (*scenarioRun).judge},
	}
}

// each does something to every machine named.
func (w *scenarioRun) each(names []string, do func(*machine) error) error {
	all, err := w.find(names...)
	for _, m := range all {
		err = errors.Join(err, do(m))
	}
	return err
}

func (w *scenarioRun) node(words []string) error {
	a := parseArgs(words)
	for _, name := range a.names {
		if _, err := w.addNode(name, a); err != nil {
			return err
		}
	}
	return w.startAll(a.names, 10*time.Second)
}

func (w *scenarioRun) launchNode(words []string) error {
	a := parseArgs(words)
	for _, name := range a.names {
		m, err := w.addNode(name, a)
		if err == nil {
			err = m.launch()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *scenarioRun) endpoint(words []string) error {
	a := parseArgs(words)
	for _, name := range a.names {
		if _, err := w.add(name, a, w.endpointCommand); err != nil {
			return err
		}
	}
	return w.startAll(a.names, 10*time.Second)
}

func (w *scenarioRun) start(words []string) error {
	a := parseArgs(words)
	limit, err := a.duration("within", 10*time.Second)
	if err != nil {
		return err
	}
	if tag, given := a.options["build"]; given { // none: the program of now
		build, err := w.binary(tag)
		if err != nil {
			return err
		}
		if err := w.each(a.names, func(m *machine) error { m.command[0] = build; return nil }); err != nil {
			return err
		}
	}
	return w.startAll(a.names, w.script.bound(limit))
}

// startAll starts machines, all at once, and waits until each answers.
func (w *scenarioRun) startAll(names []string, limit time.Duration) error {
	all, err := w.find(names...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(w.ctx, max(limit, 10*time.Second))
	defer cancel()
	errs, took := make([]error, len(all)), make([]time.Duration, len(all))
	began := time.Now()
	for _, m := range all {
		if err := m.launch(); err != nil {
			return err
		}
	}
	var waits sync.WaitGroup
	for i, m := range all {
		waits.Go(func() {
			errs[i] = m.answers(ctx)
			took[i] = time.Since(began)
		})
	}
	waits.Wait()
	slowest := slices.Max(took)
	w.measured("answering after %v (at most %v)", slowest.Round(time.Millisecond), limit)
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if slowest > limit {
		return fmt.Errorf("answering after %v, want at most %v", slowest, limit)
	}
	return nil
}

// file writes one of the scenario's files, addresses put in, and returns its path.
func (w *scenarioRun) file(name string) (string, error) {
	var unknown error
	text := os.Expand(w.script.files[name], func(name string) string {
		m := w.machines[name]
		if m == nil {
			unknown = fmt.Errorf("there is no %q", name)
			return ""
		}
		return m.IP
	})
	return w.path(name), errors.Join(unknown, os.WriteFile(w.path(name), []byte(text), 0o600))
}

// withFiles puts the paths of the scenario's files in place of their names.
func (w *scenarioRun) withFiles(words []string) (all []string, err error) {
	for _, word := range words {
		if _, isFile := w.script.files[word]; isFile {
			if word, err = w.file(word); err != nil {
				return nil, err
			}
		}
		all = append(all, word)
	}
	return all, nil
}

func (w *scenarioRun) apply(words []string) error {
	files, err := w.withFiles(words[1:])
	if err != nil {
		return err
	}
	out, err := w.command(append([]string{words[0], "routes", "apply"}, files...))
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	w.measured("%s", out[strings.LastIndexByte(out, '\n')+1:])
	return nil
}

func (w *scenarioRun) meshgw(words []string) error {
	out, err := w.command(words)
	for line := range strings.Lines(out) {
		w.measured("%s", strings.TrimRight(line, "\n"))
	}
	return err
}

// command runs a command of meshgw against a node and returns what it prints.
func (w *scenarioRun) command(words []string) (string, error) {
	m, err := w.machine(words[0])
	if err != nil {
		return "", err
	}
	build, err := w.binary("")
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(w.ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, build, append(words[1:], "--admin", "http://"+m.IP+":"+adminPort, "--token", adminToken)...)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (w *scenarioRun) load(words []string) error {
	a := parseArgs(words)
	rate, err := strconv.Atoi(a.options["rate"])
	if err != nil || rate < 1 || len(a.names) != 1 {
		return errors.New("want a name, to=NODES and rate=N")
	}
	nodes, err := w.find(strings.Split(a.options["to"], ",")...)
	patience, unclear := a.duration("timeout", 20*time.Second)
	if err := errors.Join(err, unclear); err != nil {
		return err
	}
	w.loads[a.names[0]] = startLoad(nodes, rate, cmp.Or(a.options["method"], "GET"), cmp.Or(a.options["path"], "/"), patience)
	return nil
}

func (w *scenarioRun) count(words []string) error {
	l := w.loads[words[0]]
	if l == nil {
		return fmt.Errorf("there is no load %q", words[0])
	}
	c := l.sinceLast()
	w.charge(c)
	w.measured("%s: %v", words[0], c)
	return nil
}

func (w *scenarioRun) endLoad(words []string) error {
	if l := w.loads[words[0]]; l != nil {
		l.stop()
	}
	return nil
}

func (w *scenarioRun) sleep(words []string) error {
	d, err := time.ParseDuration(words[0])
	loop.Pause(w.ctx, d)
	return err
}

func (w *scenarioRun) kill(words []string) error {
	all, err := w.find(words...)
	var deaths sync.WaitGroup
	for _, m := range all {
		if !m.Running() {
			err = errors.Join(err, fmt.Errorf("%s does not run", m.name))
			continue
		}
		deaths.Go(m.Kill)
	}
	deaths.Wait()
	return err
}

func (w *scenarioRun) stop(words []string) error {
	return w.each(words, func(m *machine) error {
		began := time.Now()
		err := m.Stop(20 * time.Second)
		w.measured("%s ended after %v", m.name, time.Since(began).Round(time.Millisecond))
		return err
	})
}

func (w *scenarioRun) freeze(words []string) error {
	return w.each(words, func(m *machine) error {
		m.frozen = true
		return m.Freeze()
	})
}

// freezeChecker freezes one of the nodes that check an endpoint.
func (w *scenarioRun) freezeChecker(words []string) error {
	endpoint, err := w.machine(words[0])
	if err != nil {
		return err
	}
	for _, m := range w.order {
		if m.admin == nil {
			continue
		}
		s, err := w.status(m)
		if err != nil {
			return err
		}
		if checker := w.checkerOf("http://"+endpoint.http(), s); checker != "" {
			w.measured("%s checks it", checker)
			return w.freeze([]string{checker})
		}
	}
	return errors.New("nobody checks it")
}

// checkerOf is a machine that says in s that the endpoint of that URL is up; empty
// where none does.
func (w *scenarioRun) checkerOf(url string, s api.Status) string {
	for _, u := range s.Upstreams {
		for _, e := range u.Endpoints {
			if e.URL != url {
				continue
			}
			for _, v := range e.Verdicts {
				if v.Check == "up" && w.machines[v.Node] != nil {
					return v.Node
				}
			}
		}
	}
	return ""
}

func (w *scenarioRun) hang(words []string) error {
	return w.each(words, func(m *machine) error { return m.Signal(syscall.SIGUSR1) })
}

func (w *scenarioRun) thaw([]string) error {
	for _, m := range w.order {
		if m.frozen {
			m.frozen = false
			w.measured("%s", m.name)
			if err := m.Thaw(); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *scenarioRun) clock(words []string) error {
	offset, err := time.ParseDuration(strings.TrimPrefix(words[1], "+"))
	if err != nil {
		return err
	}
	return w.each(words[:1], func(m *machine) error {
		ctx, cancel := context.WithTimeout(w.ctx, 2*time.Second)
		defer cancel()
		return m.admin.SetClock(ctx, offset)
	})
}
