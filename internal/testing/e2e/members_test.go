package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestADeadNodeIsRemovedWithoutTheSerfCommand(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	b := w.start("b", "--join", a.listen.Gossip)
	c := w.start("c", "--join", a.listen.Gossip)
	allSee(t, 30*time.Second, a, b, c)

	for line, want := range map[string]string{"meshgw remove c": "c is alive", "meshgw remove a": "a is alive", "meshgw remove d": `no member "d"`} {
		if out, err := a.typed(line); exitCode(err) != 1 || !strings.Contains(out, want) {
			t.Errorf("%s: got exit code %d and %q, want %q", line, exitCode(err), out, want)
		}
	}

	c.kill()
	for _, p := range []*process{a, b} {
		eventually(t, time.Minute, "only c is listed as failed", func() error {
			out, err := p.typed("meshgw members --status failed")
			if lines := strings.Split(strings.TrimSpace(out), "\n"); err != nil || len(lines) != 2 || !strings.HasPrefix(lines[1], "c ") {
				return fmt.Errorf("exit code %d: %s", exitCode(err), out)
			}
			return nil
		})
	}
	advice := a.finds(t, time.Minute, "members", []string{"c"}, "c has failed").Next
	if out, err := a.typed(advice); err != nil || !strings.HasPrefix(advice, "meshgw remove c") || out != "c was removed from the mesh\n" {
		t.Fatalf("%s: got %q, %v", advice, out, err)
	}
	for _, p := range []*process{a, b} {
		eventually(t, time.Minute, "c is no longer listed", func() error {
			if out, err := p.typed("meshgw members"); err != nil || strings.Contains(out, "\nc ") || !strings.Contains(out, "\nb ") {
				return fmt.Errorf("exit code %d: %s", exitCode(err), out)
			}
			return nil
		})
	}
}

func TestStatusShowsTheVersionAndCommitThatTheProgramPrints(t *testing.T) {
	t.Parallel()
	a := newWorld(t).start("a")
	version, err := a.typed("meshgw --version")
	if err != nil || !strings.Contains(version, " (commit ") {
		t.Fatalf("got %q, %v", version, err)
	}
	if out, err := a.typed("meshgw status"); err != nil || !strings.Contains(out, strings.TrimSpace(version)) {
		t.Errorf("got %q, %v, want the text %q", out, err, version)
	}
}
