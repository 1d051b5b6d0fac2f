//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
)

// countedRequests are those over which the count of instructions is taken.
const countedRequests = 2000

func hasCallgrind() error {
	for _, tool := range []string{"valgrind", "callgrind_control"} {
		if _, err := exec.LookPath(tool); err != nil {
			return errors.New(tool + " is missing: apt-get install valgrind")
		}
	}
	return nil
}

// countable reports whether callgrind counts p right: a program in Go has to be built for that.
func (p *peer) countable() bool {
	return slices.Contains([]string{"nginx", "haproxy", "meshgw"}, p.name)
}

// instructionsOf counts for both versions of HTTP.
func (b *bench) instructionsOf(i int, p *peer) (http1, http2 float64, err error) {
	defer b.stopAll()
	binary := p.binary
	if p.name == "meshgw" { // valgrind has to be told of Go's stacks
		binary = filepath.Join(b.dir, "meshgw")
		args := []string{"build", "-pgo=auto", "-tags", "valgrind", "-o", binary, "./cmd/meshgw"}
		if text, err := exec.CommandContext(b.ctx, "go", args...).CombinedOutput(); err != nil {
			return 0, 0, fmt.Errorf("build: %w: %s", err, text)
		}
	}
	counted := *p
	counted.binary = "env" // callgrind fails now and then when Go interrupts a thread by a signal
	counted.command = func(s *setup) ([]string, error) {
		args, err := p.command(s)
		switch p.name { // one process, since callgrind loses sight of those that it starts
		case "nginx":
			args = append(args, "-g", "master_process off;")
		case "haproxy":
			args = slices.DeleteFunc(args, func(arg string) bool { return arg == "-W" })
		}
		valgrind := []string{
			"GODEBUG=asyncpreemptoff=1",
			"valgrind",
			"-q",
			"--tool=callgrind",
			"--callgrind-out-file=" + s.Dir + "/callgrind.%p",
			binary,
		}
		return append(valgrind, args...), err
	}
	return b.countInstructions(&counted, i)
}

// countInstructions runs p under valgrind, and counts for both versions of HTTP.
func (b *bench) countInstructions(p *peer, i int) (http1, http2 float64, err error) {
	run, err := b.launch(p, i, false, 1)
	if err != nil {
		return 0, 0, err
	}
	counts := [2]float64{}
	ways := [][]string{{"--h1", run.setup.URL("/1k")}, {"-m", "16", "http://" + run.setup.HTTP2 + "/1k"}}
	for version, way := range ways {
		load := append([]string{"h2load", "-c", "8", "-n", strconv.Itoa(countedRequests)}, way...)
		if _, err := b.loader(load...); err != nil { // connections and pools are in place from here on
			return 0, 0, err
		}
		if err := run.callgrind("-z"); err != nil {
			return 0, 0, err
		}
		text, err := b.loader(load...)
		if err == nil && int(number(text, `(\d+) succeeded`)) != countedRequests {
			err = fmt.Errorf("not every request succeeded: %s", text)
		}
		if err == nil {
			err = run.callgrind("-d")
		}
		if err != nil {
			return 0, 0, err
		}
		dumps, err := filepath.Glob(fmt.Sprintf("%s/callgrind.*.%d", run.setup.Dir, version+1)) // one for each process
		if err != nil {
			return 0, 0, err
		}
		for _, path := range dumps {
			dump, err := os.ReadFile(path)
			if err != nil {
				return 0, 0, err
			}
			counts[version] += number(dump, `(?m)^summary: (\d+)`) / countedRequests
		}
	}
	return counts[0], counts[1], nil
}

// callgrind tells callgrind in the process and its children to zero or to dump its counts.
func (p *process) callgrind(what string) error {
	for _, proc := range p.family() {
		if text, err := exec.Command("callgrind_control", what, strconv.Itoa(proc.PID)).CombinedOutput(); err != nil {
			return fmt.Errorf("callgrind_control: %w: %s", err, text)
		}
	}
	return nil
}
