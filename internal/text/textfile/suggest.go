package textfile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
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

// editDistance returns the Levenshtein distance of a and b, but counts two swapped letters as one edit if they are the
// only difference.
func editDistance(a, b string) int {
	d := levenshtein.ComputeDistance(a, b)
	if d == 2 && slices.Equal(slices.Sorted(strings.SplitSeq(a, "")), slices.Sorted(strings.SplitSeq(b, ""))) {
		return 1
	}
	return d
}
