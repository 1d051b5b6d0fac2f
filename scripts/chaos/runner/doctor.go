//go:build linux

package main

import (
	"fmt"
	"strings"
)

// green checks that the doctor exits with 0 at nodes, as a platform's monitoring would.
func (w *scenarioRun) green(names []string) error {
	return w.each(names, func(m *machine) error {
		_, err := w.typed(m, "meshgw doctor")
		return err
	})
}

// doctorSays checks that the doctor's report at a node has a text, in a summary, a finding or a note.
func (w *scenarioRun) doctorSays(words []string) error {
	return w.each(words[:1], func(m *machine) error {
		out, _ := w.typed(m, "meshgw doctor --all") // exits with 1 if it has findings
		for line := range strings.Lines(out) {
			if strings.Contains(line, strings.Join(words[1:], " ")) {
				w.measured("%s", strings.TrimSpace(line))
				return nil
			}
		}
		return fmt.Errorf("the doctor does not say so:\n%s", out)
	})
}
