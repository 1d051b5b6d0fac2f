//go:build linux

package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// load asks p for as much as it can do.
func (b *bench) load(p *process, w way, script string, seconds int) (loadRun, error) {
	switch {
	case w.calls != "":
		return b.callLoad(p, w, seconds)
	case w.streams > 0:
		return b.h2load(p, w, seconds)
	case w.body == "64k":
		return b.clientLoad("closed", p.plan(w.body), w, seconds)
	}
	args := []string{
		"wrk", "-t1",
		"-c", strconv.Itoa(w.conns),
		"--latency",
		"-d", strconv.Itoa(seconds) + "s",
		"-H", "Host: " + p.host,
	}
	if script != "" {
		args = append(args, "-s", script)
	}
	if w.once {
		args = append(args, "-H", "Connection: close")
	}
	text, err := b.loader(append(args, p.setup.URL(p.path+"/"+w.body))...)
	return loadRun{
		Rate:     number(text, `Requests/sec:\s+([\d.]+)`),
		Requests: number(text, `(\d+) requests in`),
		P99:      number(text, `99%\s+([\d.]+)(us|ms|s)`),
		Bad:      number(text, `Non-2xx or 3xx responses: (\d+)`),
	}, err
}

// callLoad makes gRPC calls.
func (b *bench) callLoad(p *process, w way, seconds int) (loadRun, error) {
	calls := p.plan("")
	calls.TLS = w.tls
	if !w.tls {
		calls.Addr = p.setup.HTTP2
	}
	calls.Streams = w.streams
	calls.Stay = w.calls == "streaming"
	return b.clientLoad("calls", calls, w, seconds)
}

// clientLoad is the load of a client of this program.
func (b *bench) clientLoad(client string, l plan, w way, seconds int) (run loadRun, err error) {
	l.Conns = w.conns
	l.Length = time.Duration(seconds) * time.Second
	err = b.client(b.part(client, l), &run, nil)
	return run, err
}

func (b *bench) h2load(p *process, w way, seconds int) (loadRun, error) {
	text, err := b.loader("h2load",
		"-t", "1",
		"-c", strconv.Itoa(w.conns),
		"-m", strconv.Itoa(w.streams),
		"-D", strconv.Itoa(seconds),
		"-H", ":authority: "+p.host,
		"http://"+p.setup.HTTP2+p.path+"/"+w.body)
	run := loadRun{Requests: number(text, `(\d+) succeeded`), Bad: number(text, `(\d+) failed`)}
	run.Rate = run.Requests / float64(seconds)
	if err == nil && run.Requests == 0 {
		err = errors.New("no request succeeded: " + string(text))
	}
	return run, err
}

// loader runs a program that loads a peer, and returns what it prints.
func (b *bench) loader(command ...string) ([]byte, error) {
	text, err := b.onCore(loadCore, command...).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", command[0], err, text)
	}
	return text, nil
}

// number is what text has for pattern, in milliseconds if it is a time.
func number(text []byte, pattern string) float64 {
	m := regexp.MustCompile(pattern).FindSubmatch(text)
	if m == nil {
		return 0
	}
	n, _ := strconv.ParseFloat(string(m[1]), 64)
	if len(m) > 2 {
		n *= map[string]float64{"us": 1e-3, "ms": 1, "s": 1e3}[string(m[2])]
	}
	return n
}
