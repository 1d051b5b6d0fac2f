package trial

import (
	"math"
	"math/bits"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestTheChanceOfASumIsExact(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ranks := rapid.SliceOfN(rapid.IntRange(1, 30), 2, 12).Draw(t, "ranks")
		slices.Sort(ranks)
		chosen := rapid.IntRange(1, len(ranks)-1).Draw(t, "chosen")
		sum, most := 0, 0
		for i, r := range ranks {
			if i >= len(ranks)-chosen {
				most += r
			}
		}
		sum = rapid.IntRange(chosen, most).Draw(t, "sum")
		all, high := 0, 0
		for set := range 1 << len(ranks) {
			if bits.OnesCount(uint(set)) != chosen {
				continue
			}
			of := 0
			for i, r := range ranks {
				if set>>i&1 == 1 {
					of += r
				}
			}
			all++
			if of >= sum {
				high++
			}
		}
		if got, want := chanceOfSum(ranks, chosen, sum), float64(high)/float64(all); math.Abs(got-want) > 1e-9 {
			t.Errorf("%d of %v sum up to %d with chance %g, want %g", chosen, ranks, sum, got, want)
		}
	})
}
