package trial

import (
	"cmp"
	"math"
	"slices"
)

// scored is a bucket with clients, and how badly they fared.
type scored struct {
	score     float64
	candidate bool
}

// scores returns the scores of all buckets that have requests.
func scores(buckets *[Buckets]Bucket, score func(*Bucket) float64) []scored {
	all := make([]scored, 0, Buckets)
	for i := range buckets {
		if buckets[i].Requests > 0 {
			all = append(all, scored{score(&buckets[i]), i < CandidateBuckets})
		}
	}
	return all
}

// ranksHigher reports whether the candidate's buckets rank so high that chance does it less often
// than alpha: Wilcoxon's rank sum test, exact, with ties. What is random is which clients have the
// candidate, so it does not matter that requests of a client depend on each other: one client that
// fails all its requests moves one bucket, whatever it sends.
func ranksHigher(all []scored, alpha float64) bool {
	n := len(all)
	chosen := 0
	for _, b := range all {
		if b.candidate {
			chosen++
		}
	}
	if chosen == 0 || chosen == n {
		return false
	}
	slices.SortFunc(all, func(a, b scored) int { return cmp.Compare(a.score, b.score) })
	ranks := make([]int, n) // twice the mean rank of equal scores, so that all are whole numbers
	sum := 0
	spread := 0.0
	for i := 0; i < n; {
		end := i
		for end < n && all[end].score == all[i].score {
			end++
		}
		for k := i; k < end; k++ {
			ranks[k] = i + end + 1
			if all[k].candidate {
				sum += ranks[k]
			}
			spread += float64((ranks[k] - n - 1) * (ranks[k] - n - 1))
		}
		i = end
	}
	k := float64(chosen)
	m := float64(n)
	deviation := math.Sqrt(k*(m-k)/(m*(m-1))*spread + 1e-12)
	z := (float64(sum) - k*(m+1)) / deviation
	return z > 3 && chanceOfSum(ranks, chosen, sum) <= alpha // most often z tells, which saves the exact count
}

// chanceOfSum returns the share of all choices of so many ranks, which are sorted, whose sum is at
// least sum. It counts the choices by how much they lack to the highest possible sum.
func chanceOfSum(ranks []int, chosen, sum int) float64 {
	n := len(ranks)
	spare := -sum
	for _, r := range ranks[n-chosen:] {
		spare += r
	}
	ways := make([][]float64, chosen+1) // by how many are chosen, and what they lack
	for i := range ways {
		ways[i] = make([]float64, spare+1)
	}
	ways[0][0] = 1
	for i := range n {
		for c := min(i+1, chosen); c > 0; c-- {
			less := ranks[n-c] - ranks[n-1-i] // this rank instead of the c-th highest
			for s := less; s <= spare; s++ {
				ways[c][s] += ways[c-1][s-less]
			}
		}
	}
	share := 0.0
	for _, w := range ways[chosen] {
		share += w
	}
	for i := range chosen {
		share *= float64(chosen-i) / float64(n-i)
	}
	return share
}

func median(buckets []Bucket, score func(*Bucket) float64) float64 {
	var all []float64
	for i := range buckets {
		if buckets[i].Requests > 0 {
			all = append(all, score(&buckets[i]))
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[len(all)/2]
}
