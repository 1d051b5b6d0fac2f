// Package prose puts counts and lists into English words, for messages that people read.
package prose

import (
	"fmt"
	"strings"
)

// Count returns a number with its noun in the singular or plural, such as "1 node" or "2 nodes". The noun must have
// a regular plural.
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// List joins up to limit names and counts the rest, as in "a, b and 3 more".
func List(names []string, limit int) string {
	return ListOf(names[:min(len(names), limit)], len(names))
}

// ListOf is like List, for a caller that has only the first of total names.
func ListOf(first []string, total int) string {
	text := strings.Join(first, ", ")
	if more := total - len(first); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
