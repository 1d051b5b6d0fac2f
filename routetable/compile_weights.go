package routetable

import (
	"math"
	"slices"
	"strings"
)

const (
	// maxTokenWeight corresponds to a price of one dollar for each token.
	maxTokenWeight = 1_000_000

	// weightScale makes every valid weight a whole number. Sums of such numbers are exact, whereas a rounding error
	// in 0.3 could add a whole unit to a charge that is rounded up.
	weightScale = 1_000_000
)

// WeightTable is the compiled form of a limit's weights.
type WeightTable struct {
	entries []CompiledWeight
	highest CompiledWeight
}

// CompiledWeight has the weights of the models that match one pattern.
type CompiledWeight struct {
	Model string // the pattern, or empty for the highest weights of a table

	// parts are the texts between the stars of the pattern.
	parts                                  []string
	input, cachedInput, cacheWrite, output float64 // multiplied by weightScale
}

// For returns the first entry that matches a model. If the model is empty or no entry matches, it returns the highest
// weight of each kind. Gemini writes the same name with and without the prefix "models/", so the prefix is optional.
func (t *WeightTable) For(model string) *CompiledWeight {
	if model == "" {
		return &t.highest
	}
	for i := range t.entries {
		if e := &t.entries[i]; e.matches(model) || e.matches(strings.TrimPrefix(model, "models/")) {
			return e
		}
	}
	return &t.highest
}

// Has reports whether For can return an entry with this pattern.
func (t *WeightTable) Has(pattern string) bool {
	return pattern == "" || slices.ContainsFunc(t.entries, func(e CompiledWeight) bool { return e.Model == pattern })
}

// Charge returns the weighted sum of four kinds of tokens, rounded up. The result is at most the largest valid burst.
func (r *CompiledWeight) Charge(uncachedInput, cachedInput, cacheWrite, output int64) int64 {
	sum := float64(uncachedInput)*r.input +
		float64(cachedInput)*r.cachedInput +
		float64(cacheWrite)*r.cacheWrite +
		float64(output)*r.output
	return int64(min(math.Ceil(sum/weightScale), maxCount))
}

func (r *CompiledWeight) matches(model string) bool {
	rest, ok := strings.CutPrefix(model, r.parts[0])
	if !ok || len(r.parts) == 1 {
		return ok && rest == ""
	}
	last := len(r.parts) - 1
	for _, part := range r.parts[1:last] {
		if _, rest, ok = strings.Cut(rest, part); !ok {
			return false
		}
	}
	return strings.HasSuffix(rest, r.parts[last])
}

// compileWeights returns nil if there are no weights.
func compileWeights(all []Weight) *WeightTable {
	if len(all) == 0 {
		return nil
	}
	t := &WeightTable{}
	for _, w := range all {
		input := valueOr(w.Input, 0)
		e := CompiledWeight{
			Model:       w.Model,
			parts:       strings.Split(w.Model, "*"),
			input:       scaled(input),
			cachedInput: scaled(valueOr(w.CachedInput, input)),
			cacheWrite:  scaled(valueOr(w.CacheWrite, input)),
			output:      scaled(valueOr(w.Output, 0)),
		}
		t.entries = append(t.entries, e)
		t.highest.input = max(t.highest.input, e.input)
		t.highest.cachedInput = max(t.highest.cachedInput, e.cachedInput)
		t.highest.cacheWrite = max(t.highest.cacheWrite, e.cacheWrite)
		t.highest.output = max(t.highest.output, e.output)
	}
	return t
}

func scaled(weight float64) float64 { return math.Round(weight * weightScale) }
