package replica

import (
	"slices"
	"time"
)

// withoutRepeats drops the equal entries from a sorted list. The files, backups and messages of release 0.8.0 can have
// them.
func withoutRepeats(entries []*entry) []*entry {
	return slices.CompactFunc(entries, func(a, b *entry) bool {
		return a.ID == b.ID && a.stamp == b.stamp && a.sum == b.sum
	})
}

// writesInHistory calls wrote for each changeset. That dates the entries of release 0.3.0, which have no time.
func (s *state) writesInHistory(wrote func(source string, at time.Time)) {
	for _, c := range s.history {
		wrote(c.author, c.at)
	}
}
