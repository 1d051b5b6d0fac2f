package match

import "iter"

// Bypasses is like Audit.Bypasses for open routes that lack every guard.
//
// Deprecated: Use Audit.Bypasses, which also considers the other routes of the table.
func Bypasses[R any](protected, open []*Route[R]) iter.Seq[Bypass[R]] {
	a := &Audit[R]{Index: new(Index[R]), LacksGuard: func(_, _ *R) bool { return true }}
	return a.Bypasses(protected, open)
}
