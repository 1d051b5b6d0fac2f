package quota

// maxScratch is the largest capacity that an empty slice keeps, so that a burst does not
// occupy memory for ever.
const maxScratch = 1 << 12

// reuse empties s, to be filled again.
func reuse[T any](s []T) []T { return reuseUpTo(s, maxScratch) }

// reuseUpTo is reuse with another bound of the capacity.
func reuseUpTo[T any](s []T, most int) []T {
	if cap(s) > most {
		return nil
	}
	clear(s)
	return s[:0]
}

// dropFirst removes the first n elements of s.
func dropFirst[T any](s []T, n int) []T {
	if n == len(s) {
		return reuse(s)
	}
	left := copy(s, s[n:])
	clear(s[left:])
	return s[:left]
}
