package textfile

import (
	"fmt"
	"strings"
)

// DidYouMean returns the end of an error message that suggests the known key most similar to word, as
// it was typed in a file, or "" if none is similar. Upper and lower case are similar, and the quotes of
// word processors do not count. The cost grows with the length of all of them.
func DidYouMean(word string, known map[string]struct{}) string {
	if _, misplaced := known[word]; misplaced {
		return ""
	}
	word = strings.ToLower(strings.Trim(word, "“”„‟‘’‚"))
	best := ""
	bestDistance := min(max(1, len(word)/3), len(word)-1) + 1
	for k := range known {
		d := editDistance(word, strings.ToLower(k))
		winsTie := d == bestDistance && best != "" && k < best
		if d < bestDistance || winsTie {
			best = k
			bestDistance = d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf(", did you mean %q?", best)
}

// editDistance returns the Damerau-Levenshtein distance (optimal string alignment) of a and
// b.
func editDistance(a, b string) int {
	before := make([]int, len(b)+1)
	last := make([]int, len(b)+1)
	row := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+cost)
			isTransposed := i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]
			if isTransposed {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
