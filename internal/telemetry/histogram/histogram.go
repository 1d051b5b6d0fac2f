// Package histogram has the buckets and percentiles of histograms whose buckets grow exponentially. The caller keeps
// the counts, and decides how they are shared and how they fade.
package histogram

// Buckets has the upper bound of each bucket, in ascending order. The last bucket also takes all larger values.
type Buckets[V ~int64 | ~float64] []V

// Exponential returns count buckets. The first bucket ends at first, and each further bound is larger by factor.
func Exponential[V ~int64 | ~float64](first V, factor float64, count int) Buckets[V] {
	bounds := make(Buckets[V], count)
	for i := range bounds {
		bounds[i] = first
		first = V(float64(first) * factor)
	}
	return bounds
}

// Index returns the first bucket whose upper bound is at least v.
func (b Buckets[V]) Index(v V) int {
	for i, bound := range b {
		if v <= bound {
			return i
		}
	}
	return len(b) - 1
}

// Percentile returns the first bucket at which the counts add up to the given percentage of their sum. It returns
// zero if all counts are zero.
func Percentile[C uint32 | float64](counts []C, percent float64) int {
	var total, below float64
	for _, n := range counts {
		total += float64(n)
	}
	for i, n := range counts {
		below += float64(n)
		if 100*below >= percent*total {
			return i
		}
	}
	return len(counts) - 1
}
