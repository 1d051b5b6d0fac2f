package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/meshgw/meshgw/test/poll"
)

// loggedProgram is meshgw-events in a process of its own, whose log a test can read.
type loggedProgram struct {
	*program
	process *process
	log     string
}

func startLogged(t *testing.T, args ...string) *loggedProgram {
	t.Helper()
	port := freePort(t)
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	running := startProcess(t, port, func() *exec.Cmd {
		cmd := again(t, "copy", append([]string{"--listen", address(port)}, args...)...)
		cmd.Stderr = log
		return cmd
	})
	return &loggedProgram{&program{t: t, url: "http://" + address(port)}, running, log.Name()}
}

// waitForLog waits for a line of the log that has all the given words.
func (p *loggedProgram) waitForLog(words ...string) {
	p.t.Helper()
	poll.Within(p.t, patience, fmt.Sprintf("the log has %q", words), func() error {
		text, err := os.ReadFile(p.log)
	lines:
		for line := range strings.Lines(string(text)) {
			for _, word := range words {
				if !strings.Contains(line, word) {
					continue lines
				}
			}
			return nil
		}
		return errors.Join(err, errors.New(string(text)))
	})
}

// restart stops the program in good order and starts it again.
func (p *loggedProgram) restart() {
	p.t.Helper()
	p.process.signal(syscall.SIGTERM)
	if err := p.process.running.Wait(); err != nil {
		p.t.Fatal(err)
	}
	p.process.start()
}

// waitForReadyz waits until /readyz has a status.
func (p *program) waitForReadyz(status int) {
	p.t.Helper()
	poll.Within(p.t, patience, fmt.Sprint("/readyz answers ", status), func() error {
		if r := p.do(http.MethodGet, "/readyz", nil); r.status != status {
			return fmt.Errorf("%d %s", r.status, r.body)
		}
		return nil
	})
}

// publish sends an event again and again, as a client does, until it is taken.
func (p *program) publish(topic, body string, header ...string) {
	p.t.Helper()
	poll.Within(p.t, patience, "an event is taken", func() error {
		if r := p.post("/publish/"+topic, body, header...); r.status != http.StatusAccepted {
			return fmt.Errorf("%d %s", r.status, r.body)
		}
		return nil
	})
}

// lettersOutput runs the letters command and returns its output.
func lettersOutput(t *testing.T, url string, args ...string) string {
	t.Helper()
	out, err := again(t, "copy", append([]string{"letters", "--broker", url}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("letters %s: %v\n%s", args, err, out)
	}
	return string(out)
}

// scheme returns kafka, amqp or nats.
func scheme(b testBroker) string {
	name, _, _ := strings.Cut(b.url(), ":")
	return name
}

// must ends the test binary if a step of a test's setup has failed.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
