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
	allSee(t, a, b, c)

	for line, want := range map[string]string{"meshgw remove c": "c is alive", "meshgw remove a": "a is alive", "meshgw remove d": `no member "d"`} {
		if out, err := a.typed(line); exitCode(err) != 1 || !strings.Contains(out, want) {
			t.Errorf("%s: got exit code %d and %q, want %q", line, exitCode(err), out, want)
		}
	}

	c.kill()
	for _, p := range []*process{a, b} {
		eventuallyWithin(t, time.Minute, "only c is listed as failed", func() error {
			out, err := p.typed("meshgw members --status failed")
			if lines := strings.Split(strings.TrimSpace(out), "\n"); err != nil || len(lines) != 2 || !strings.HasPrefix(lines[1], "c ") {
				return fmt.Errorf("exit code %d: %s", exitCode(err), out)
			}
			return nil
		})
	}
	advice := a.findsWithin(t, time.Minute, "members", []string{"c"}, "c has failed").Next
	if out, err := a.typed(advice); err != nil || !strings.HasPrefix(advice, "meshgw remove c") || out != "c was removed from the mesh\n" {
		t.Fatalf("%s: got %q, %v", advice, out, err)
	}
	for _, p := range []*process{a, b} {
		eventuallyWithin(t, time.Minute, "c is no longer listed", func() error {
			if out, err := p.typed("meshgw members"); err != nil || strings.Contains(out, "\nc ") || !strings.Contains(out, "\nb ") {
				return fmt.Errorf("exit code %d: %s", exitCode(err), out)
			}
			return nil
		})
	}
}

func TestSeveralDeadNodesAreRemovedAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	all := []*process{a}
	for _, name := range []string{"b", "c", "d", "e"} {
		all = append(all, w.start(name, "--join", a.listen.Gossip))
	}
	allSee(t, all...)
	for _, line := range []string{"meshgw remove", "meshgw remove b --failed", "meshgw remove b c --revoke", "meshgw remove --failed --revoke"} {
		if out, err := a.typed(line); exitCode(err) != 2 {
			t.Errorf("%s: got exit code %d and %q, want a usage error", line, exitCode(err), out)
		}
	}
	for _, p := range all[2:] {
		p.kill()
	}
	eventuallyWithin(t, time.Minute, "three nodes are listed as failed", func() error {
		if out, err := a.typed("meshgw members --status failed"); err != nil || strings.Count(out, " failed ") != 3 {
			return fmt.Errorf("exit code %d: %s", exitCode(err), out)
		}
		return nil
	})
	out, err := a.typed("meshgw remove b c c")
	if exitCode(err) != 1 || !strings.Contains(out, "b is alive") || strings.Count(out, "c was removed") != 1 {
		t.Errorf("got exit code %d and %q, want c removed and b refused", exitCode(err), out)
	}
	out, err = a.typed("meshgw remove --failed")
	if err != nil || !strings.Contains(out, "d was removed from the mesh\ne was removed from the mesh\n") {
		t.Errorf("got %q, %v, want d and e removed", out, err)
	}
	eventuallyWithin(t, time.Minute, "nothing is left to remove", func() error {
		if out, err := a.typed("meshgw remove --failed"); err != nil || out != "no member has failed\n" {
			return fmt.Errorf("exit code %d: %s", exitCode(err), out)
		}
		return nil
	})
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

func TestANodeRemovesMembersThatFailedBeforeItJoined(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a := w.start("a")
	all := []*process{a}
	for _, name := range []string{"b", "c", "d"} {
		all = append(all, w.start(name, "--join", a.listen.Gossip))
	}
	allSee(t, all...)
	for _, p := range all[1:] {
		p.kill()
	}
	listsAsFailed := func(count int) func() error {
		return func() error {
			if out, err := a.typed("meshgw members"); err != nil || strings.Count(out, " failed ") != count {
				return fmt.Errorf("exit code %d: %s", exitCode(err), out)
			}
			return nil
		}
	}
	eventuallyWithin(t, time.Minute, "three nodes are listed as failed", listsAsFailed(3))
	replacement := w.start("e", "--join", a.listen.Gossip)
	if out, err := replacement.typed("meshgw remove b"); err != nil || out != "b was removed from the mesh\n" {
		t.Errorf("got %q, %v, want b removed", out, err)
	}
	out, err := replacement.typed("meshgw remove --failed")
	if err != nil || !strings.HasSuffix(out, "c was removed from the mesh\nd was removed from the mesh\n") {
		t.Errorf("got %q, %v, want c and d removed", out, err)
	}
	eventuallyWithin(t, time.Minute, "no node is listed as failed", listsAsFailed(0))
}
