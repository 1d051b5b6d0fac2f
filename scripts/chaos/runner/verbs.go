//go:build linux

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/meshgw/meshgw/api"
	"github.com/meshgw/meshgw/internal/loop"
)

// verb is a kind of step.
type verb struct {
	least int // the number of arguments that the verb needs
	usage string
	about string
	do    func(*scenarioRun, []string) error
}

func verbs() map[string]verb {
	return map[string]verb{
		"node": {
			least: 1,
			usage: "node NAME... [region=R] [disk=SIZE] [build=TAG|release] [name=N] [--FLAG...]",
			about: "nodes, up once they serve",
			do:    (*scenarioRun).node,
		},
		"launch": {
			least: 1,
			usage: "launch NAME [as node]",
			about: "a node, not waited for",
			do:    (*scenarioRun).launchNode,
		},
		"endpoint": {
			least: 1,
			usage: "endpoint NAME... [hold=50ms] [fail-every=N] [workers=N] [hits=PERCENT]",
			about: "HTTP servers that say their name; cache hits need no worker and are not held",
			do:    (*scenarioRun).endpoint,
		},
		"apply": {
			least: 2,
			usage: "apply NODE FILE... [--FLAG...]",
			about: "routes of files below, by meshgw routes apply",
			do:    (*scenarioRun).apply,
		},
		"meshgw": {
			least: 2,
			usage: "meshgw NODE ARGS...",
			about: "a command against a node",
			do:    (*scenarioRun).meshgw,
		},
		"edits": {
			least: 1,
			usage: "edits N at=NODE to=NODES [p99=2s]",
			about: "edits one after the other, measured until all serve each",
			do:    (*scenarioRun).edits,
		},
		"load": {
			least: 1,
			usage: "load NAME to=NODES rate=N [method=GET] [path=/] [timeout=20s] [tenants=PATTERN] [check=none] [tls=on]",
			about: "requests to HAProxy, or to the nodes that are ready; with check=none, to all of the nodes",
			do:    (*scenarioRun).load,
		},
		"balance": {
			least: 1,
			usage: "balance NODE...",
			about: "adds the nodes to the HAProxy of their region",
			do:    (*scenarioRun).balance,
		},
		"haproxy": {
			least: 1,
			usage: "haproxy REGION-X...",
			about: "load balancers by the recipe of docs/behind-a-load-balancer.md, for the nodes deployed later",
			do:    (*scenarioRun).addBalancers,
		},
		"choose": {
			least: 2,
			usage: "choose WORD...",
			about: "the seed selects one of the words",
			do:    (*scenarioRun).choose,
		},
		"when": {
			least: 2,
			usage: "when WORD STEP",
			about: "takes the step only if the seed has chosen the word",
			do:    (*scenarioRun).when,
		},
		"count": {
			least: 1,
			usage: "count LOAD",
			about: "what became of it since the last count",
			do:    (*scenarioRun).count,
		},
		"end": {
			least: 1,
			usage: "end LOAD",
			about: "ends it",
			do:    (*scenarioRun).endLoad,
		},
		"slow-clients": {
			least: 1,
			usage: "slow-clients NODE count=N",
			about: "clients that send a byte a second, or read none",
			do:    (*scenarioRun).slowClients,
		},
		"sleep": {
			least: 1,
			usage: "sleep D",
			do:    (*scenarioRun).sleep,
		},
		"kill": {
			least: 1,
			usage: "kill NAME...",
			about: "kill -9, all at once",
			do:    (*scenarioRun).kill,
		},
		"stop": {
			least: 1,
			usage: "stop NODE...",
			about: "as an operator does; the exit code has to be 0",
			do:    (*scenarioRun).stop,
		},
		"start": {
			least: 1,
			usage: "start NAME... [within=1s] [build=TAG|release] [data=empty]",
			about: "again, until each answers; data=empty removes the data directory first",
			do:    (*scenarioRun).start,
		},
		"freeze": {
			least: 1,
			usage: "freeze NAME...",
			about: "SIGSTOP",
			do:    (*scenarioRun).freeze,
		},
		"thaw": {
			least: 0,
			usage: "thaw",
			about: "SIGCONT, to all that are frozen",
			do:    (*scenarioRun).thaw,
		},
		"freeze-checker": {
			least: 1,
			usage: "freeze-checker ENDPOINT",
			about: "SIGSTOP, to a node that checks it",
			do:    (*scenarioRun).freezeChecker,
		},
		"cut": {
			least: 3,
			usage: "cut NAMES -> NAMES, or <->",
			about: "what the first send to the second",
			do:    (*scenarioRun).cut,
		},
		"lose": {
			least: 2,
			usage: "lose PERCENT NAME... [of=udp]",
			about: "of what arrives there",
			do:    (*scenarioRun).lose,
		},
		"delay": {
			least: 1,
			usage: "delay NAME... by=80ms",
			about: "all that they send",
			do:    (*scenarioRun).delay,
		},
		"distance": {
			least: 3,
			usage: "distance REGION REGION D",
			about: "the round-trip time between machines named REGION-X; heal does not end it",
			do:    (*scenarioRun).distance,
		},
		"heal": {
			least: 0,
			usage: "heal",
			about: "ends cuts, losses and delays",
			do:    (*scenarioRun).heal,
		},
		"clock": {
			least: 2,
			usage: "clock NODE... OFFSET",
			about: "makes their wall clocks wrong by that",
			do:    (*scenarioRun).clock,
		},
		"fill": {
			least: 1,
			usage: "fill NODE",
			about: "its disk, which has to have a size",
			do:    (*scenarioRun).fill,
		},
		"empty": {
			least: 1,
			usage: "empty NODE",
			about: "what fill wrote",
			do:    (*scenarioRun).empty,
		},
		"fds": {
			least: 2,
			usage: "fds NODE N",
			about: "file descriptors that it may open",
			do:    (*scenarioRun).fds,
		},
		"hang": {
			least: 1,
			usage: "hang ENDPOINT...",
			about: "takes requests and never answers, but its check; again to end it",
			do:    (*scenarioRun).hang,
		},
		"break": {
			least: 1,
			usage: "break ENDPOINT...",
			about: "answers 500, but passes its check; again to end it",
			do:    (*scenarioRun).breakEndpoints,
		},
		"services": {
			least: 2,
			usage: "services FILE N",
			about: "repeats the lines of the file that have {n}; in a path of tenants, {n} is any service",
			do:    (*scenarioRun).services,
		},
		"customers": {
			least: 3,
			usage: "customers FILE count=N plans=PLANS",
			about: "a file to import, with the tenants customer-1 to customer-N",
			do:    (*scenarioRun).customers,
		},
		"signup": {
			least: 3,
			usage: "signup NODE PLAN TENANT... [--FLAG...]",
			about: "tenants with a key named ci, by the commands of docs/sell-an-api.md",
			do:    (*scenarioRun).signUp,
		},
		"backup": {
			least: 2,
			usage: "backup NODE FILE",
			about: "saves a backup, and records its time for the condition restored",
			do:    (*scenarioRun).backup,
		},
		"invoice": {
			least: 1,
			usage: "invoice NODE",
			about: "records the node's statements of the first month, for the condition invoiced",
			do:    (*scenarioRun).invoice,
		},
		"deploy": {
			least: 1,
			usage: "deploy NODE... [admin=open] [join=none] [--FLAG...]",
			about: "nodes by the commands and files of docs/own-ca.md; REGION-N in their region",
			do:    (*scenarioRun).deploy,
		},
		"run": {
			least: 3,
			usage: "run PAGE NODE [!] COMMAND",
			about: "a command of a page of docs, as typed at the node; with ! it has to say no",
			do:    (*scenarioRun).run,
		},
		"shell": {
			least: 2,
			usage: "shell NODE COMMAND",
			about: "any other command, at the node",
			do:    (*scenarioRun).shell,
		},
		"renew": {
			least: 1,
			usage: "renew NODE...",
			about: "another machine for a node that was deployed: an empty disk, and the keyring as it is now",
			do:    (*scenarioRun).renew,
		},
		"deed": {
			least: 1,
			usage: "deed TEXT",
			about: "begins what is told at the end: requests that failed, who told of it; " +
				"\"long\" before it: not with --short",
			do: (*scenarioRun).begin,
		},
		"told": {
			least: 3,
			usage: "told D NODE TEXT",
			about: "the doctor there finds it in time, and the command that it names works",
			do:    (*scenarioRun).told,
		},
		"within": {
			least: 2,
			usage: "within D CONDITION",
			about: "waits for it, that long at most",
			do:    (*scenarioRun).within,
		},
		"always": {
			least: 2,
			usage: "always D CONDITION",
			about: "it has to hold all that time",
			do:    (*scenarioRun).always,
		},
		"require": {
			least: 1,
			usage: "require CONDITION",
			about: "it has to hold now",
			do:    (*scenarioRun).judge,
		},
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
	return w.startAll(a.names, w.script.bound(10*time.Second))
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
	return w.startAll(a.names, w.script.bound(10*time.Second))
}

func (w *scenarioRun) start(words []string) error {
	a := parseArgs(words)
	limit, err := a.duration("within", 10*time.Second)
	if err != nil {
		return err
	}
	if tag, given := a.options["build"]; given { // an empty tag selects the current program
		build, err := w.binary(tag)
		if err != nil {
			return err
		}
		err = w.each(a.names, func(m *machine) error {
			m.command[0] = build
			return nil
		})
		if err != nil {
			return err
		}
	}
	if data, given := a.options["data"]; given {
		if data != "empty" {
			return fmt.Errorf("data=%s: expected data=empty", data)
		}
		if err := w.each(a.names, func(m *machine) error { return os.RemoveAll(w.path(m.name)) }); err != nil {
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
	errs := make([]error, len(all))
	took := make([]time.Duration, len(all))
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

// file writes one of the scenario's files with the machines' addresses filled in, and returns its path.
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
	ctx, cancel := w.withTimeout(time.Minute)
	defer cancel()
	arguments := append(words[1:], "--admin", "http://"+m.IP+":"+adminPort, "--token", adminToken)
	cmd := exec.CommandContext(ctx, build, arguments...)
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
	clientTLS, tlsErr := w.clientTLS()
	if err := errors.Join(err, unclear, tlsErr); err != nil {
		return err
	}
	method := cmp.Or(a.options["method"], "GET")
	path := cmp.Or(a.options["path"], "/")
	transport := &http.Transport{MaxIdleConnsPerHost: 256, TLSClientConfig: clientTLS}
	l := &load{
		client: &http.Client{Timeout: patience, Transport: transport},
		method: method,
		path:   path,
		rate:   rate,
		nodes:  nodes,

		checksReadiness: a.options["check"] != "none",
		usesTLS:         a.options["tls"] == "on",
	}
	if pattern := a.options["tenants"]; pattern != "" {
		if l.client.Transport, err = w.newCrowd(pattern, transport); err != nil {
			return err
		}
	}
	l.start()
	w.loads[a.names[0]] = l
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
		deaths.Go(func() {
			m.Kill()
			w.recordCrash(m)
		})
	}
	deaths.Wait()
	return err
}

func (w *scenarioRun) stop(words []string) error {
	return w.each(words, func(m *machine) error {
		began := time.Now()
		err := m.Stop(w.script.bound(20 * time.Second))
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

// checkerOf returns a node whose health check finds the endpoint at url to be up, according to s. The result is
// empty if there is no such node.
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

func (w *scenarioRun) breakEndpoints(words []string) error {
	return w.each(words, func(m *machine) error { return m.Signal(syscall.SIGUSR2) })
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
	last := len(words) - 1
	offset, err := time.ParseDuration(strings.TrimPrefix(words[last], "+"))
	if err != nil {
		return err
	}
	return w.each(words[:last], func(m *machine) error {
		ctx, cancel := w.withTimeout(2 * time.Second)
		defer cancel()
		return m.admin.SetClock(ctx, offset)
	})
}
