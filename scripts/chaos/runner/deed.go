//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// deed is one thing that is done to a mesh under load, with the requests that it has cost and the first
// report of it.
type deed struct {
	name         string
	began        time.Time
	sent, failed int // requests

	// firstReport is the doctor's first finding. It is empty if the scenario waited for no finding.
	firstReport string
	// after is the time from the start of the deed until firstReport.
	after time.Duration
}

// begin ends the previous deed, and begins a new deed.
func (w *scenarioRun) begin(words []string) error {
	w.endDeed()
	if words[0] == "long" {
		words = words[1:]
	}
	w.deeds = append(w.deeds, &deed{name: strings.Join(words, " "), began: time.Now()})
	return nil
}

// endDeed counts what became of the requests of the last deed.
func (w *scenarioRun) endDeed() {
	for _, l := range w.loads {
		w.charge(l.sinceLast())
	}
}

// charge adds requests to the current deed.
func (w *scenarioRun) charge(c counts) {
	if len(w.deeds) > 0 {
		d := w.deeds[len(w.deeds)-1]
		d.sent += c.sent
		d.failed += c.failed
	}
}

// printDeeds prints a table of all deeds.
func (w *scenarioRun) printDeeds() {
	if len(w.deeds) == 0 {
		return
	}
	w.endDeed()
	say(w.out, "\n%-44s %8s %7s   %s\n", "deed", "requests", "failed", "first told by")
	for _, d := range w.deeds {
		told := "-"
		if d.firstReport != "" {
			told = fmt.Sprintf("%s (after %.1fs)", d.firstReport, d.after.Seconds())
		}
		say(w.out, "%-44s %8d %7d   %s\n", d.name, d.sent, d.failed, told)
	}
}

var findingLine = regexp.MustCompile(`(?m)^ +- (.*)\n +run: (.*)$`)

const longestTold = 110

// told waits until the doctor, asked at a node, has a finding with a text, and types the
// command that it says to run next.
func (w *scenarioRun) told(words []string) error {
	m, err := w.machine(words[1])
	if err != nil {
		return err
	}
	var finding, next string
	err = w.await(words[0], func() error {
		out, _ := w.typed(m, "meshgw doctor --all") // exits 1 with findings
		for _, found := range findingLine.FindAllStringSubmatch(out, -1) {
			if strings.Contains(found[1], strings.Join(words[2:], " ")) {
				finding = found[1]
				next = found[2]
				return nil
			}
		}
		return fmt.Errorf("the doctor does not tell:\n%s", out)
	})
	if err != nil {
		return err
	}
	return w.runSuggestion(m, finding, next)
}

// runSuggestion records a finding, and runs its command. The command may exit with 1, as the doctor does, but
// must not fail in any other way.
func (w *scenarioRun) runSuggestion(at *machine, finding, next string) error {
	if len(w.deeds) > 0 {
		if d := w.deeds[len(w.deeds)-1]; d.firstReport == "" {
			d.firstReport = "doctor: " + finding[:min(len(finding), longestTold)]
			d.after = time.Since(d.began)
		}
	}
	w.measured("%s", finding)
	if strings.HasPrefix(next, "meshgw remove ") || strings.HasPrefix(next, "serf force-leave ") {
		return nil // These commands are for machines that are gone for good, but the scenario starts the node again.
	}
	out, err := w.typed(at, next)
	first, _, _ := strings.Cut(out, "\n")
	w.measured("%s: %s", next, cmp.Or(first, "no output"))
	mayFail := strings.HasPrefix(next, "curl ") // curl fails if the endpoint does
	if err != nil && !saysNo(err) && !mayFail {
		return fmt.Errorf("the command of the finding fails: %s: %w", next, err)
	}
	return nil
}

// calm returns the doctor's findings at nodes as an error. It ignores failed requests and unusual traffic,
// because the doctor reports them for minutes after the fault has ended.
func (w *scenarioRun) calm(names []string) error {
	return w.each(names, func(m *machine) error {
		out, _ := w.typed(m, "meshgw doctor")
		found := regexp.MustCompile(`(?m)^\d  FINDING  (\w+)`).FindAllStringSubmatch(out, -1)
		for _, line := range found {
			if line[1] != "errors" && line[1] != "traffic" {
				return errors.New(out)
			}
		}
		if !strings.Contains(out, "  routes  ") {
			return errors.New(out)
		}
		return nil
	})
}
