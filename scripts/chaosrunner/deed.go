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

// deed is one thing that is done to a mesh under load, with what it cost the clients and
// what told of it.
type deed struct {
	name         string
	began        time.Time
	sent, failed int           // requests
	firstReport  string        // the first line that did; empty = nobody had to be told
	after        time.Duration // its time since the deed began
}

// begin ends the deed before, and begins another.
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

// charge puts requests down to the present deed.
func (w *scenarioRun) charge(c counts) {
	if len(w.deeds) > 0 {
		d := w.deeds[len(w.deeds)-1]
		d.sent, d.failed = d.sent+c.sent, d.failed+c.failed
	}
}

// printDeeds prints all of them.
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
		out, _ := w.typed(m, "meshgw doctor") // exits 1 with findings
		for _, found := range findingLine.FindAllStringSubmatch(out, -1) {
			if strings.Contains(found[1], strings.Join(words[2:], " ")) {
				finding, next = found[1], found[2]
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

// runSuggestion notes a finding, and types its command: it may say no, as doctor does, but has to
// be understood.
func (w *scenarioRun) runSuggestion(at *machine, finding, next string) error {
	if len(w.deeds) > 0 {
		if d := w.deeds[len(w.deeds)-1]; d.firstReport == "" {
			d.firstReport, d.after = "doctor: "+finding[:min(len(finding), longestTold)], time.Since(d.began)
		}
	}
	w.measured("%s", finding)
	if strings.HasPrefix(next, "meshgw remove ") || strings.HasPrefix(next, "serf force-leave ") {
		return nil // for machines that are gone for good, but the scenario starts this one again
	}
	out, err := w.typed(at, next)
	first, _, _ := strings.Cut(out, "\n")
	w.measured("%s: %s", next, cmp.Or(first, "no output"))
	if err != nil && !saysNo(err) && !strings.HasPrefix(next, "curl ") { // which fails as the endpoint does
		return fmt.Errorf("the command of the finding fails: %s: %w", next, err)
	}
	return nil
}

// calm reports what the doctor finds at nodes. It goes on telling for minutes of requests
// that failed, which is past.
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
