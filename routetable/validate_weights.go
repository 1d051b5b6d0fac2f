package routetable

import (
	"slices"

	"github.com/meshgw/meshgw/routetable/check"
)

// weights checks the weights of a limit that counts tokens.
func (v *validator) weights(all []Weight, cost Cost) {
	if len(all) == 0 || !v.Bounded("weights", len(all)) {
		return
	}
	entries := compileWeights(all).entries
	for i, w := range all {
		field := check.Element("weights", i)
		earlier := slices.IndexFunc(entries[:i], func(e CompiledWeight) bool { return e.matches(w.Model) })
		switch {
		case w.Model == "":
			v.errorf(field+".model", "expected the name of a model, or a pattern such as \"large-*\"")
		case earlier >= 0:
			v.warnf(
				warnNoEffect,
				field+".model",
				"has no effect, because the earlier entry %q matches these models: put the narrower pattern first",
				all[earlier].Model,
			)
		}
		v.weight(field+".input", w.Input, cost.InputTokens)
		v.weight(field+".cached_input", w.CachedInput, false)
		v.weight(field+".cache_write", w.CacheWrite, false)
		v.weight(field+".output", w.Output, cost.OutputTokens)
	}
}

func (v *validator) weight(field string, weight *float64, isRequired bool) {
	switch {
	case weight == nil && isRequired:
		v.errorf(field, "expected a weight, because the limit counts these tokens: write 0 if they are free")
	case weight == nil:
	case *weight < 0 || *weight > maxTokenWeight || scaled(*weight)/weightScale != *weight:
		v.errorf(field, "expected a number from 0 to %d with at most six decimals, got %v", maxTokenWeight, *weight)
	}
}
