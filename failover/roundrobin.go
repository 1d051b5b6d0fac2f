package failover

import (
	"cmp"
	"math"
	"slices"
)

// maxSchedule limits the length of a schedule. Weights that would need a longer one are
// rounded.
const maxSchedule = 4096

// buildSchedule returns indexes of candidates, each repeated by its weight and spaced
// as evenly as possible.
func buildSchedule(candidates []candidate) []int32 {
	type turn struct {
		at        float64 // in [0,1), the time of the whole schedule
		candidate int32
	}
	weights, total := reducedWeights(candidates)
	turns := make([]turn, 0, total)
	for i, w := range weights {
		for n := range w {
			turns = append(turns, turn{(float64(n) + 0.5) / float64(w), int32(i)})
		}
	}
	slices.SortFunc(turns, func(a, b turn) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.candidate, b.candidate))
	})
	schedule := make([]int32, total)
	for i, t := range turns {
		schedule[i] = t.candidate
	}
	return schedule
}

// reducedWeights returns the weights divided by their greatest common divisor. Their
// sum is at most maxSchedule, unless there are more candidates than that.
func reducedWeights(candidates []candidate) (weights []int, total int) {
	divisor := 0
	sum := 0
	for _, c := range candidates {
		divisor = gcd(divisor, int(c.weight))
		sum += int(c.weight)
	}
	for _, c := range candidates {
		w := int(c.weight) / divisor
		if sum/divisor > maxSchedule {
			w = max(1, int(math.Round(c.weight*maxSchedule/float64(sum))))
		}
		weights = append(weights, w)
		total += w
	}
	return weights, total
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
