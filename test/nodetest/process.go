package nodetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/meshgw/meshgw/test/poll"
	"github.com/meshgw/meshgw/test/rig"
)

// shownLines is how many lines of a process's log a failed test prints.
const shownLines = 20

// Process is a running program with its log.
type Process struct {
	*rig.Process
	Name   string
	Output *Buffer // the log

	tb testing.TB
}

// Run starts any program, and kills it when the test ends. If cmd has no Stdout or Stderr, that output goes to the
// log. The test fails if the log reports a data race. A failed test prints the end of the log, and
// `go test -artifacts` keeps all of it.
func Run(tb testing.TB, name string, cmd *exec.Cmd) *Process {
	tb.Helper()
	p := &Process{Name: name, Output: new(Buffer), tb: tb}
	if cmd.Stdout == nil {
		cmd.Stdout = p.Output
	}
	if cmd.Stderr == nil {
		cmd.Stderr = p.Output
	}
	cmd.WaitDelay = poll.Patience // a child of the process may keep the log open
	var err error
	if p.Process, err = rig.Start(cmd); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		p.Kill()
		if report := findRace(p.Log()); report != "" {
			tb.Errorf("%s reports a data race:%s", name, report)
		}
		if tb.Failed() {
			p.showLog()
		}
	})
	return p
}

// Log returns everything that the process has printed so far.
func (p *Process) Log() string { return p.Output.String() }

func (p *Process) showLog() {
	log := p.Log()
	if err := os.WriteFile(filepath.Join(p.tb.ArtifactDir(), p.Name+".log"), []byte(log), 0o600); err != nil {
		p.tb.Log(err)
	}
	isRequest := func(line string) bool { return strings.HasSuffix(line, `"msg":"request"}`) }
	lines := slices.DeleteFunc(strings.Split(log, "\n"), isRequest)
	p.tb.Logf("log of %s:\n%s", p.Name, strings.Join(lines[max(0, len(lines)-shownLines):], "\n"))
}

// findRace returns the first report of the race detector in a log, or the empty string.
//
// It skips one race inside memberlist. RemoveKey shifts the slice of keys while packets are being decrypted with
// them, which at worst drops a packet.
func findRace(log string) string {
	for {
		_, rest, found := strings.Cut(log, "WARNING: DATA RACE")
		if !found {
			return ""
		}
		var report string
		report, log, _ = strings.Cut(rest, "\n==================")
		if !strings.Contains(report, "memberlist.(*Keyring).RemoveKey") {
			return report + "\n"
		}
	}
}

// Buffer collects the output of a process. It is safe for concurrent use.
type Buffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (l *Buffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns what has been written so far.
func (l *Buffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
