//go:build linux

package main

import (
	"fmt"
	"slices"
)

// choose selects one of its words. Consecutive seeds select consecutive words, so a few runs cover all of them.
func (w *scenarioRun) choose(words []string) error {
	w.choices = words
	w.chosen = words[w.script.seed%uint64(len(words))]
	w.measured("the seed %d chooses %s", w.script.seed, w.chosen)
	return nil
}

// when takes a step only if the seed has chosen the word before it.
func (w *scenarioRun) when(words []string) error {
	if !slices.Contains(w.choices, words[0]) {
		return fmt.Errorf("%q is not one of the choices %q", words[0], w.choices)
	}
	if words[0] != w.chosen {
		w.measured("skipped")
		return nil
	}
	return verbs()[words[1]].do(w, words[2:])
}
