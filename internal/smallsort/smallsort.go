// Package smallsort sorts like package slices, but adds less code to the program.
//
// The compiler copies the whole algorithm of slices.SortFunc for each type of element, which takes about 25 KB for a
// struct. These functions share the one copy in package sort. They are somewhat slower, so use them for reports and
// other lists that are not on the request path.
package smallsort

import (
	"iter"
	"slices"
	"sort"
)

// SortFunc is like slices.SortFunc.
func SortFunc[E any](list []E, compare func(a, b E) int) {
	sort.Slice(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
}

// SortStableFunc is like slices.SortStableFunc.
func SortStableFunc[E any](list []E, compare func(a, b E) int) {
	sort.SliceStable(list, func(i, j int) bool { return compare(list[i], list[j]) < 0 })
}

// SortedFunc is like slices.SortedFunc.
func SortedFunc[E any](all iter.Seq[E], compare func(a, b E) int) []E {
	list := slices.Collect(all)
	SortFunc(list, compare)
	return list
}
